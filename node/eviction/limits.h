#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of eviction. The memory for the order of keys is MemoryPlan::recency_bytes.
namespace coterie::limits {

/// While keys are in use, a shard takes a step this often, for every four nodes of the cluster.
inline constexpr auto eviction_step = std::chrono::milliseconds(10);
/// The pause between two steps if a bucket evicts, but nothing has happened for a second.
inline constexpr auto eviction_calm_step = std::chrono::milliseconds(100);
/// The pause between two steps if no bucket evicts, and there is nothing to remove.
inline constexpr auto eviction_idle_step = std::chrono::seconds(1);
/// A shard repeats its report this often, even if nothing has changed.
inline constexpr auto eviction_heartbeat = std::chrono::milliseconds(500);
/// If a shard has been silent for this long, the others evict in its place.
inline constexpr auto eviction_silence = std::chrono::seconds(3);
/// A report divides the keys of a bucket into at most this many slices, by their last use.
inline constexpr std::size_t eviction_slices = 48;
/// The uses of keys that may wait for one node or shard. Further uses are dropped.
inline constexpr std::size_t eviction_use_bytes = 1U << 20;
/// A shard has at most this many unanswered reports for each other node.
inline constexpr unsigned eviction_reports_in_flight = 16;

/// A shard deletes at most this many keys of a bucket at once.
inline constexpr std::size_t evictions_in_flight = 1024;
/// If other shards hold keys too, it deletes at most this many percent of its portion at once, or
/// one key. The room for waiting writes comes on top.
inline constexpr std::uint64_t eviction_batch_percent = 4;
/// One step chooses at most this many keys of a bucket.
inline constexpr std::size_t evictions_a_step = 512;
/// One change of a register evicts at most this many keys.
inline constexpr std::size_t evictions_a_change = 128;
/// Writes wait when a bucket would exceed its limit by this many percent.
inline constexpr std::uint64_t eviction_slack_percent = 4;
/// A shard spreads its part of that room over this many steps, because it hears late of the writes
/// of other shards.
inline constexpr std::size_t eviction_lag_steps = 3;
/// After a write has begun, the other shards keep room for it until it ends, but for at most this
/// many steps. They last at least a second, because a transaction can take that long under load.
inline constexpr std::size_t eviction_announced_steps = 100;
/// Small writes may take this part of a step's room to pass a large one, if at most so many wait.
inline constexpr std::uint64_t eviction_passing_percent = 25;
inline constexpr std::size_t eviction_passed_writes = 64;
/// Eviction makes room for the writes that wait, up to this many percent of the limit.
inline constexpr std::uint64_t eviction_ahead_percent = 10;
/// To make room for waiting writes (Pacer::saved_bytes()), eviction frees at most this many percent
/// of the limit. Without this bound, a large write that only replaces a key could empty the bucket.
inline constexpr std::uint64_t eviction_saved_percent = 30;

/// Background work reads this many records in a step. Urgent work reads several such pages.
inline constexpr std::size_t eviction_page_records = 512;
inline constexpr std::size_t eviction_urgent_pages = 6;
/// A search for keys of unknown age pauses while this many of them wait for their eviction.
inline constexpr std::size_t eviction_found_keys = 2048;
/// A partition is searched again for such keys, or cleaned again, after this time at the earliest.
inline constexpr auto eviction_revisit = std::chrono::seconds(1);
/// A step of a cleanup removes this many expired or flushed records, unless a bucket needs room.
inline constexpr std::size_t cleanup_records_a_step = 32;
/// A cleanup rests this long for each record that it has read in vain. A record to remove is worth
/// reading so many.
inline constexpr auto cleanup_rest_a_record = std::chrono::microseconds(200);
inline constexpr std::size_t cleanup_records_a_find = 16;
/// A slice may be due because of another bucket, and then the cleanup finds no expired key in it.
/// This is the number of such visits in a row after which the cleanup reads the whole partition to
/// find the true first expiry.
inline constexpr unsigned cleanup_vain_visits = 16;
/// One step of the search for work tries at most this many pairs of a bucket and a partition.
inline constexpr std::size_t cleanup_pairs_a_step = 65'536;
/// A cleanup begins when a bucket has not been flushed for the first time, or after the second.
inline constexpr auto cleanup_after_flush = std::chrono::seconds(1);
inline constexpr auto cleanup_after_flush_most = std::chrono::seconds(30);

}  // namespace coterie::limits
