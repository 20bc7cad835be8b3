#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of the records that the admin port reads.
namespace coterie::limits {

/// /v1/records returns at most this many records, and this many bytes of sort keys and values.
inline constexpr std::size_t admin_records = 10'000;
inline constexpr std::size_t admin_record_bytes = 2U << 20;
inline constexpr std::chrono::seconds admin_records_time{4};
/// The search for the keys of a bucket ends after this many keys, or after this time.
inline constexpr std::size_t admin_keys = 200;
inline constexpr std::chrono::seconds admin_keys_time{2};
inline constexpr std::uint32_t admin_keys_page_records = 100;

/// The console reads this many elements of a Redis key at once, and this many chunks of a string.
inline constexpr std::size_t admin_redis_elements = 200;
inline constexpr std::size_t admin_redis_chunks = 8;

/// /v1/status and /metrics wait this long for the cursors of readers, and as long for the shards.
inline constexpr std::chrono::milliseconds admin_cursors_time{500};
/// To find the first unread note of a reader, a shard fetches this many notes from the disk.
inline constexpr std::size_t admin_unread_notes = 64;
/// /v1/status and /metrics show this many readers of each feed.
inline constexpr std::uint32_t admin_feed_readers = 256;
/// A request to /v1/data may have this many commas and opening brackets, also inside strings.
inline constexpr int admin_data_parts = 4096;

}  // namespace coterie::limits
