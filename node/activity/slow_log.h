#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "node/activity/report.h"

namespace coterie::activity {

/// Keeps the last slow requests of a shard, and logs them at a limited rate. A line never holds a
/// key, because readers of the log may have no right to see it.
class SlowLog {
 public:
  explicit SlowLog(Log& log) : log_(log) { last_.reserve(limits::slow_requests_kept); }

  void add(const SlowRequest& request, std::string_view bucket, Instant now);
  void report(Report& out) const;

 private:
  void write(const SlowRequest& request, std::string_view bucket);

  Log& log_;
  std::vector<SlowRequest> last_;
  std::uint64_t total_ = 0;
  // The number of slow requests that were not logged since the last log line.
  std::uint64_t skipped_ = 0;
  Instant next_line_ = Instant::min();  // the earliest time for the next log line
};

}  // namespace coterie::activity
