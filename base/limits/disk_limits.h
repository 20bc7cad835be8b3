#pragma once

#include <chrono>
#include <cstddef>

/// The limits that keep a file system which hangs from stopping a node.
namespace coterie::limits {

// The maximum number of jobs that wait for the control loop's files. Further jobs fail at once.
inline constexpr std::size_t file_jobs = 256;
// These files count as hung if no job has returned for this many seconds. A job makes up to three
// syncs, and a sync of five seconds must not count as a hang.
inline constexpr unsigned file_job_seconds = 20;
// A status waits this long for the free space of a disk. It then shows the last known figure.
inline constexpr auto measure_timeout = std::chrono::milliseconds(250);
// The maximum size of the lines that wait for a log or an audit log. Further lines are dropped.
inline constexpr std::size_t waiting_line_bytes = 1U << 20;
// A thread waits this long for its line to be written. After a timeout, no thread waits until the
// file has caught up.
inline constexpr auto line_timeout = std::chrono::milliseconds(50);
// At its exit, a node waits this long for the last lines of a log.
inline constexpr auto last_lines_timeout = std::chrono::seconds(5);
// After this time without a write, a shard's loop leaves the next write to the commit thread.
inline constexpr auto idle_log_write = std::chrono::milliseconds(100);

}  // namespace coterie::limits
