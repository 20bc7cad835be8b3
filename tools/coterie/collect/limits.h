#pragma once

#include <chrono>
#include <cstddef>

/// The limits of `coterie import --follow` with files.
namespace coterie::limits {

/// The shortest and the longest time between two searches for new, renamed and truncated files.
inline constexpr std::chrono::milliseconds log_search_pause{250};
inline constexpr std::chrono::milliseconds log_search_pause_most{1500};
/// Within these bounds, the time is this many times as long as a search.
inline constexpr int log_search_rest = 10;
/// A search for a moved file looks this many folders deep, and at this many of their entries.
inline constexpr std::size_t log_search_depth = 3;
inline constexpr std::size_t log_search_entries = 20'000;
/// A folder that changes while it is listed is listed again, at most this often.
inline constexpr int log_listings = 5;

/// When the successor of a file has lines, writers get this time to finish the old file.
inline constexpr std::chrono::seconds log_rotation_patience{1};
/// A file is closed after it has been quiet for this time, so that it can free its space. The first
/// time is for a file with a successor, the second for a deleted file without one.
inline constexpr std::chrono::seconds log_rotated_open_time{30};
inline constexpr std::chrono::seconds log_deleted_open_time{300};

/// The number of bytes at the beginning of a file by which it is recognized.
inline constexpr std::size_t log_head_bytes = 1024;
/// A compressed log of this size is recognized by its first bytes and its size, without unpacking.
inline constexpr std::size_t log_large_bytes = 1U << 20;
/// The files that a pattern may match.
inline constexpr std::size_t logs_matched = 10'000;
/// The files that stay open. The others are opened when they change.
inline constexpr std::size_t logs_open = 256;
/// The rotated or deleted files that are remembered after they were read.
inline constexpr std::size_t logs_remembered = 256;
/// The warnings that are remembered, so that each is printed once.
inline constexpr std::size_t log_warnings = 2 * logs_matched;

}  // namespace coterie::limits
