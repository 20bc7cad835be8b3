#pragma once

#include <chrono>
#include <cstddef>

/// The limits of `coterie changes` and `coterie analyze`.
namespace coterie::limits {

/// The command waits this long for a page. Then it looks at signals and at its timers.
inline constexpr std::chrono::milliseconds changes_page_wait{100};
/// The shortest time between two saves of the cursor, if events came in between and if none came.
inline constexpr std::chrono::milliseconds changes_save_pause{200};
inline constexpr std::chrono::milliseconds changes_idle_save_pause{1000};
inline constexpr std::size_t cursor_file_bytes = 16U << 20;

/// A file in a folder is finished when it is this old or this large.
inline constexpr std::chrono::milliseconds changes_file_time_default{5000};
inline constexpr std::size_t changes_file_bytes = 128U << 20;

/// A command that follows waits this long for a lock of SQLite. Then it says so, and tries again.
inline constexpr std::chrono::seconds mirror_lock_wait{1};
/// A mirror deletes expired and old rows at this interval, and before each query.
inline constexpr std::chrono::seconds mirror_prune_pause{1};
/// The most memory that the result of a query may take.
inline constexpr std::size_t query_result_bytes = 256U << 20;
/// The rows of a result that are written at the same time.
inline constexpr std::size_t result_writes = 128;
/// The clocks of writers may be ahead. So a row is final this long before its records begin to be
/// dropped, but at most a tenth of --keep.
inline constexpr std::chrono::milliseconds result_clock_margin{10000};
/// A printed table pads its columns to at most this width.
inline constexpr std::size_t table_column_width = 60;

}  // namespace coterie::limits
