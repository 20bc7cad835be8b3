#pragma once

#include <chrono>
#include <cstddef>

/// The limits of what a node measures about its requests (docs/metrics.md).
namespace coterie::limits {

/// Lists of hot keys and slow requests keep this much of a partition key, and of a sort key.
inline constexpr std::size_t shown_key_bytes = 64;
/// The number of keys for which a shard counts samples.
inline constexpr std::size_t hot_keys_counted = 64;
/// The length of the lists of hot keys, of hot partitions and of keys with siblings.
inline constexpr std::size_t top_list_entries = 16;
/// Hot keys are counted in periods of this length. A report covers the last two.
inline constexpr std::chrono::seconds hot_keys_period{10};
/// A key with siblings leaves the list if no request has used it for this time.
inline constexpr std::chrono::minutes sibling_keys_kept{5};
inline constexpr std::size_t slow_requests_kept = 32;
/// A shard logs up to `slow_lines_burst` slow requests at once, then one in each interval.
inline constexpr int slow_lines_burst = 10;
inline constexpr std::chrono::seconds slow_line_interval{1};
/// The number of owners for which a shard keeps answer times.
inline constexpr std::size_t owners_timed = 1024;
/// How long a shard keeps measuring the answers to a sampled change of a register.
inline constexpr std::chrono::seconds owner_timing_patience{2};
/// How long a node waits for the activity report of another node.
inline constexpr std::chrono::milliseconds activity_patience{1000};
/// An activity report leaves out each document of an admin route that is larger than this.
inline constexpr std::size_t activity_document_bytes = 256U << 10;
inline constexpr std::size_t activity_bytes = 2U << 20;
/// The deepest nesting of JSON that a node accepts in the activity report of another node.
inline constexpr int activity_depth = 16;

}  // namespace coterie::limits
