#pragma once

#include <chrono>
#include <cstddef>

/// Limits on the request statistics that a node collects (docs/reference/metrics.md).
namespace coterie::limits {

/// In the lists of hot keys and slow requests, partition keys and sort keys are each truncated to
/// this length.
inline constexpr std::size_t shown_key_bytes = 64;
/// A shard samples requests to find its most used keys. It keeps counts for this many keys.
inline constexpr std::size_t hot_keys_counted = 64;
/// The length of the lists of hot keys, of hot partitions and of keys with siblings.
inline constexpr std::size_t top_list_entries = 16;
/// Hot keys are counted in windows of this length. A report covers the last two windows.
inline constexpr std::chrono::seconds hot_keys_period{10};
/// Each shard keeps a list of keys that have siblings. A key is dropped from the list once no
/// request has used it for this long.
inline constexpr std::chrono::minutes sibling_keys_kept{5};
inline constexpr std::size_t slow_requests_kept = 32;
/// Rate limit for logging slow requests: each shard may log a burst of `slow_lines_burst` lines,
/// then one line per interval.
inline constexpr int slow_lines_burst = 10;
inline constexpr std::chrono::seconds slow_line_interval{1};
/// The maximum number of owners whose response times a shard tracks.
inline constexpr std::size_t owners_timed = 1024;
/// A shard measures the owners' response times on a sample of register updates. It keeps the send
/// time of a sampled update for at least this long, so that late answers are measured too.
inline constexpr std::chrono::seconds owner_timing_patience{2};
/// How long a node waits for the activity report of another node.
inline constexpr std::chrono::milliseconds activity_patience{1000};
/// The maximum size of one admin JSON document, such as the status, in a node's activity report.
/// Larger documents are omitted from the report.
inline constexpr std::size_t activity_document_bytes = 256U << 10;
inline constexpr std::size_t activity_bytes = 2U << 20;
/// The deepest nesting of JSON that a node accepts in the activity report of another node.
inline constexpr int activity_depth = 16;

}  // namespace coterie::limits
