#pragma once

#include <chrono>
#include <cstddef>

namespace coterie::limits {

/// A bucket shares a shard for at most this long after its last request. A heavy bucket yields to
/// it for as long as `tenant_memory_requests` of its own requests take, but at least for
/// `tenant_memory_least`.
inline constexpr auto tenant_memory = std::chrono::seconds(5);
inline constexpr int tenant_memory_requests = 1000;
inline constexpr auto tenant_memory_least = std::chrono::milliseconds(500);
/// The shares are computed anew this often.
inline constexpr auto share_period = std::chrono::milliseconds(50);
/// No bucket waits while a shard works less than this part of the time.
inline constexpr double share_busy_least = 0.25;
/// Several buckets together get this part of a shard's time. The pauses keep all queues short.
inline constexpr double share_capacity = 0.8;
/// A heavy bucket gets this much of each turn of the loop, or one request.
inline constexpr auto share_slice = std::chrono::microseconds(300);
/// A heavy bucket may be this far ahead of its share. Timers are not more exact.
inline constexpr auto share_burst = std::chrono::milliseconds(2);
/// A bucket pays for at most this much work in the past.
inline constexpr auto share_debt_most = std::chrono::milliseconds(200);
/// After this time, the request of another node waits only for its slice of a turn, so that this
/// copy misses no write. At least one request of a client begins in this time, too.
inline constexpr auto share_wait_most = std::chrono::milliseconds(200);
/// The requests of other nodes go first, but at most this many for each request of a client.
inline constexpr unsigned share_peers_in_a_row = 8;
/// This many requests of one bucket's clients may wait, and as many of other nodes.
inline constexpr std::size_t share_waiting_requests = 8192;
/// They may hold one of this many parts of the bytes that a shard admits.
inline constexpr std::size_t share_waiting_part = 4;

/// A shard asks for its part of the rate limits this often. Large clusters ask less often, so that
/// the shard that answers gets about `rate_reports_per_period` requests in this time.
inline constexpr auto rate_period = std::chrono::milliseconds(250);
inline constexpr std::size_t rate_reports_per_period = 50;
/// A shard saves unused parts of a rate limit for this long.
inline constexpr auto rate_burst = std::chrono::seconds(1);

/// A bucket counts as held back for this long.
inline constexpr auto held_back_memory = std::chrono::seconds(10);
/// A shorter wait for the share does not count as being held back.
inline constexpr auto held_back_wait = std::chrono::milliseconds(10);

}  // namespace coterie::limits
