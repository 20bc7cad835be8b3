#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "node/service/activity/report.h"

namespace coterie::activity {

/// Keeps a shard's most recent slow requests and logs them, with rate limiting. Log lines never
/// include keys, because people who read the log may not be allowed to see them.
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
