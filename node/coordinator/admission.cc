#include "node/coordinator/admission.h"

#include <algorithm>
#include <string>

#include "base/check.h"

namespace coterie::coordinator {

Result<void> Admission::start(Connection& connection, std::size_t bytes, const Arrival& arrived,
                              Instant now) {
  const Duration delay = std::max(now - arrived.latest, Duration(0));
  // Measure the queueing delay before deciding whether to refuse the request. Otherwise, the
  // measured delay would depend on which requests are refused.
  look_at_queue(std::max(now - arrived.earliest, delay), now);
  if (connection.requests >= limits_.requests_a_connection) {
    return refuse("this connection has too many unanswered requests", limits_.delay_target);
  }
  if (connection.requests > 0 && connection.bytes + bytes > limits_.bytes_a_connection) {
    return refuse("the unanswered requests of this connection are too large", limits_.delay_target);
  }
  if (requests_ >= limits_.requests_a_shard) {
    return refuse("this node has too many unanswered requests", limits_.delay_interval);
  }
  if (requests_ > 0 && bytes_ + bytes > limits_.bytes_a_shard) {
    return refuse("the unanswered requests of this node are too large", limits_.delay_interval);
  }
  if (is_standing_ && delay > limits_.delay_most) {
    return refuse("this node is overloaded", std::max(2 * delay, limits_.delay_interval));
  }
  ++connection.requests;
  connection.bytes += bytes;
  ++requests_;
  bytes_ += bytes;
  return {};
}

void Admission::finish(Connection& connection, std::size_t bytes) {
  check(connection.requests > 0 && connection.bytes >= bytes && requests_ > 0 && bytes_ >= bytes,
        "what is finished was started");
  --connection.requests;
  connection.bytes -= bytes;
  --requests_;
  bytes_ -= bytes;
}

/// Detects a standing queue, that is, a request queue that never drains. This is CoDel for servers
/// (Nichols, Jacobson, "Controlling Queue Delay", 2012; Maurer, "Fail at Scale", 2015). The queue
/// counts as standing if even the shortest delay in an interval exceeds the target delay. This is
/// checked again at the end of each interval.
void Admission::look_at_queue(Duration delay, Instant now) {
  if (now >= interval_end_) {
    is_standing_ =
        is_recent(now) && least_delay_ != Duration::max() && least_delay_ > limits_.delay_target;
    interval_end_ = now + limits_.delay_interval;
    least_delay_ = delay;
  } else {
    least_delay_ = std::min(least_delay_, delay);
  }
}

std::unexpected<Error> Admission::refuse(const char* why, Duration retry_after) {
  ++refused_;
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(retry_after).count();
  return std::unexpected(Error{.code = ErrorCode::overloaded,
                               .message = std::string(why) + "; nothing was executed",
                               .retry_after_ms = static_cast<std::uint32_t>(ms)});
}

}  // namespace coterie::coordinator
