#pragma once

#include <chrono>
#include <cstddef>

/// The limits of sessions (docs/internals/sessions.md).
namespace coterie::limits {

/// The characters of a token. Three joined tokens fit into the 8 KiB that nginx allows for a
/// header.
inline constexpr std::size_t session_token_bytes = 2700;
/// Beside long headers, a token is shortened down to this size.
inline constexpr std::size_t session_token_bytes_least = 200;
/// The size of all headers of an answer that nginx allows, less those that the HTTP server adds.
inline constexpr std::size_t session_answer_head_bytes = 4096 - 256;
/// A client may join the tokens of concurrent requests, so a longer text is accepted.
inline constexpr std::size_t session_joined_bytes = 24U << 10;
/// The floors that a session of the SDK keeps, measured as in a token.
inline constexpr std::size_t session_memory_bytes = 1U << 20;
inline constexpr std::size_t session_floors_a_request = 16;
/// A version with more actors is remembered only by its time.
inline constexpr std::size_t session_dots_a_floor = 8;
/// An encoded session::Demand or session::Receipt.
inline constexpr std::size_t session_demand_bytes = 4096;

/// A session widens the floor of a key when a horizon has passed it by this much. The horizons of
/// the other nodes have probably passed it by then, too.
inline constexpr std::chrono::milliseconds session_slack{5000};
/// A get or a put waits this long for a majority to store its result, and a query for the owners
/// beyond its quorum. Then it answers without them.
inline constexpr std::chrono::milliseconds session_spread_timeout{250};

/// A shard moves its horizons for this long after the last request of a session.
inline constexpr std::chrono::seconds horizon_demand_time{60};
/// The rest between two such comparisons with one owner is twice as long as the last one took,
/// within these bounds.
inline constexpr std::chrono::milliseconds horizon_rest_least{500};
inline constexpr std::chrono::milliseconds horizon_rest_most{30000};
/// Such a comparison waits this long before it looks at a differing key again.
inline constexpr std::chrono::milliseconds horizon_key_pause{200};
/// A shard notes the last change of its partition keys in this many slots of 4 bytes.
inline constexpr std::size_t horizon_change_slots = 1U << 18;
/// A shard remembers this many versions that a majority is known to hold.
inline constexpr std::size_t session_spread_versions = 1U << 14;

}  // namespace coterie::limits
