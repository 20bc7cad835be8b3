#pragma once

#include <chrono>
#include <cstddef>

namespace coterie::limits {

/// A shard forgets a tenant this long after the tenant's last request.
inline constexpr auto tenant_memory = std::chrono::seconds(5);
/// A heavy tenant gets the whole shard again if no other tenant has come for as long as this many
/// of its own requests take. That time is at least `tenant_memory_least`, and at most
/// `tenant_memory`.
inline constexpr int tenant_memory_requests = 1000;
inline constexpr auto tenant_memory_least = std::chrono::milliseconds(500);
/// The interval at which a shard computes the shares.
inline constexpr auto share_period = std::chrono::milliseconds(50);
/// A shard holds requests back only if it is busy for at least this part of the time.
inline constexpr double share_busy_least = 0.25;
/// The tenants of a shared shard get this part of its time. The idle rest keeps the queues short.
inline constexpr double share_capacity = 0.8;
/// The time that a heavy tenant gets in one turn of the loop. One request may always begin.
inline constexpr auto share_slice = std::chrono::microseconds(300);
/// A heavy tenant may run this far ahead of its share, because timers may be this late.
inline constexpr auto share_burst = std::chrono::milliseconds(2);
/// The longest pause that a tenant gets for its past work.
inline constexpr auto share_debt_most = std::chrono::milliseconds(200);
/// A request of another node waits at most this long, so that this copy misses no writes. A tenant
/// without a share may also begin one request of a client in each such interval.
inline constexpr auto share_wait_most = std::chrono::milliseconds(200);
/// A waiting request of a client lets at most this number of requests of other nodes go first.
inline constexpr unsigned share_peers_in_a_row = 8;
/// A tenant has one queue for the requests of clients, and one for those of other nodes. This is
/// the maximum length of each queue.
inline constexpr std::size_t share_waiting_requests = 8192;
/// Each of these queues may hold 1/4 of the request bytes that a shard admits.
inline constexpr std::size_t share_waiting_part = 4;

/// If the disk is too slow for the writes, a shard counts the bytes that each tenant writes. It
/// halves these counts at this interval, so that old writes stop counting.
inline constexpr auto write_share_period = std::chrono::milliseconds(500);
/// A tenant with less than 1/8 of the highest count may still write while the others are refused.
inline constexpr unsigned write_share_small = 8;

/// The interval at which a shard asks for its part of the rate limits. In a large cluster, the
/// interval is longer, so that about `rate_reports_per_period` shards ask in each `rate_period`.
inline constexpr auto rate_period = std::chrono::milliseconds(250);
inline constexpr std::size_t rate_reports_per_period = 50;
/// A shard keeps unused tokens for this long, to allow a burst.
inline constexpr auto rate_burst = std::chrono::seconds(1);

/// Status names a bucket for this long after a shard has held one of its requests back.
inline constexpr auto held_back_memory = std::chrono::seconds(10);
/// A request counts as held back if it has waited at least this long for its bucket's share.
inline constexpr auto held_back_wait = std::chrono::milliseconds(10);

}  // namespace coterie::limits
