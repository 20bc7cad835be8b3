#pragma once

#include <chrono>
#include <cstddef>

/// The limits of what a node measures about its requests (docs/metrics.md).
namespace coterie::limits {

/// Lists of hot keys and slow requests keep this much of a partition key, and of a sort key.
inline constexpr std::size_t shown_key_bytes = 64;
/// A shard samples requests to find its most used keys. It keeps counts for this many keys.
inline constexpr std::size_t hot_keys_counted = 64;
/// The length of the lists of hot keys, of hot partitions and of keys with siblings.
inline constexpr std::size_t top_list_entries = 16;
/// Hot keys are counted in periods of this length. A report covers the last two.
inline constexpr std::chrono::seconds hot_keys_period{10};
/// A shard lists keys that have siblings. It drops a key from the list if no request has used the
/// key for this time.
inline constexpr std::chrono::minutes sibling_keys_kept{5};
inline constexpr std::size_t slow_requests_kept = 32;
/// A shard logs up to `slow_lines_burst` slow requests at once, then one in each interval.
inline constexpr int slow_lines_burst = 10;
inline constexpr std::chrono::seconds slow_line_interval{1};
/// The number of owners for which a shard keeps answer times.
inline constexpr std::size_t owners_timed = 1024;
/// A shard measures how fast each owner answers some changes of registers. It remembers the send
/// time of such a change for at least this long.
inline constexpr std::chrono::seconds owner_timing_patience{2};
/// How long a node waits for the activity report of another node.
inline constexpr std::chrono::milliseconds activity_patience{1000};
/// A node's activity report includes JSON documents of the admin door, such as the status. A
/// document that is larger than this is left out.
inline constexpr std::size_t activity_document_bytes = 256U << 10;
inline constexpr std::size_t activity_bytes = 2U << 20;
/// The deepest nesting of JSON that a node accepts in the activity report of another node.
inline constexpr int activity_depth = 16;

}  // namespace coterie::limits
