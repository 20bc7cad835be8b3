#pragma once

#include <chrono>
#include <cstddef>

/// The limits of CLIENT TRACKING at the client's node, documented in docs/reference/redis.md.
namespace coterie::limits {

/// The maximum number and size of the prefixes of one connection.
inline constexpr std::size_t tracking_prefixes = 1024;
inline constexpr std::size_t tracking_prefix_bytes = 64U << 10;
/// How often a shard asks lost journals again, and sends messages that have waited for too long.
inline constexpr auto tracking_look = std::chrono::milliseconds(250);
/// A journal counts as lost if its answer is this much later than journal_wait.
inline constexpr auto tracking_patience = std::chrono::milliseconds(1500);
/// While changes could go unheard, clients must drop their caches this often.
inline constexpr auto tracking_blind_pause = std::chrono::seconds(1);
/// Messages wait this long for the reply to the running command of their connection.
inline constexpr auto tracking_hold = std::chrono::seconds(1);
/// A shard remembers a change for one to two times this long, unless its memory runs out.
inline constexpr auto tracking_recent_time = std::chrono::seconds(2);
/// How long a change waits for the notes of a majority, before BCAST announces it anyway.
inline constexpr auto tracking_vote_time = std::chrono::milliseconds(250);
/// A shard drops at most this many expired keys from its table in one event.
inline constexpr std::size_t tracking_expiry_step = 4096;

}  // namespace coterie::limits
