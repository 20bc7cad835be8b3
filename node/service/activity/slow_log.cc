#include "node/service/activity/slow_log.h"

#include <algorithm>
#include <string>

namespace coterie::activity {
namespace {

std::string ms_text(Duration duration) {
  const auto tenths = duration / std::chrono::microseconds(100);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " ms";
}

}  // namespace

void SlowLog::add(const SlowRequest& request, std::string_view bucket, Instant now) {
  if (last_.size() < limits::slow_requests_kept) last_.emplace_back();
  last_[total_++ % limits::slow_requests_kept] = request;
  if (now < next_line_) {
    ++skipped_;
    return;
  }
  const Instant burst_start = now - (limits::slow_lines_burst - 1) * limits::slow_line_interval;
  next_line_ = std::max(next_line_, burst_start) + limits::slow_line_interval;
  write(request, bucket);
  skipped_ = 0;
}

void SlowLog::write(const SlowRequest& request, std::string_view bucket) {
  const std::uint64_t partition = request.subject.partition.value;
  std::string line = std::string(request.protocol) + " " + std::string(name(request.operation)) +
                     " in bucket " + std::string(bucket) + ", partition " +
                     std::to_string(partition) + ", took " + ms_text(request.total) + ": queue " +
                     ms_text(request.queue()) + ", disk " + ms_text(request.disk) + ", owners " +
                     ms_text(request.owners);
  std::vector<LogField> fields = {{"protocol", request.protocol},
                                  {"operation", name(request.operation)},
                                  {"bucket", bucket},
                                  {"partition", partition},
                                  {"total_ms", in_ms(request.total)},
                                  {"queue_ms", in_ms(request.queue())},
                                  {"disk_ms", in_ms(request.disk)},
                                  {"owners_ms", in_ms(request.owners)},
                                  {"forwarded", request.is_forwarded},
                                  {"skipped", skipped_}};
  const std::string owner = to_hex(request.owner);
  if (!request.owner.is_zero()) {
    line += request.is_forwarded ? " (forwarded to " : " (longest for ";
    line += short_name(request.owner) + ")";
    fields.push_back({"owner", std::string_view(owner)});
  }
  if (request.error) {
    line += "; it failed with " + std::string(coterie::name(*request.error));
    fields.push_back({"error", coterie::name(*request.error)});
  }
  if (skipped_ > 0) line += "; slow requests not logged before it: " + std::to_string(skipped_);
  log_.write_fields(LogLevel::warn, "slow", line, fields);
}

void SlowLog::report(Report& out) const {
  out.slow_requests = last_;
  out.slow_total = total_;
}

}  // namespace coterie::activity
