#include "tools/coterie/outage.h"

#include <cstdio>
#include <thread>

#include "base/env/posix/system.h"

namespace coterie::tool {

bool wait_out_rate_limit(const Error& error, const Patience& patience) {
  if (!client::is_over_rate_limit(error)) return false;
  const Instant end = SystemClock().now() + std::chrono::milliseconds(error.retry_after_ms);
  do {
    std::this_thread::sleep_for(outage_retry_pause);
  } while (SystemClock().now() < end && !patience.is_interrupted());
  return true;
}

Result<void> Outage::failed(const std::string& why) {
  const Instant now = SystemClock().now();
  if (!since_) since_ = now;
  if (patience_.is_interrupted()) {
    return fail(ErrorCode::unavailable, "interrupted while waiting for " + subject_ + ": " + why);
  }
  if (!patience_.lasts(now - *since_)) {
    return fail(ErrorCode::unavailable,
                "gave up waiting for " + subject_ + " after --retry-for: " + why);
  }
  const Duration pause = why == shown_cause_ ? outage_reminder_pause : outage_new_cause_pause;
  if (!shown_ || now >= *shown_ + pause) {
    std::fprintf(stderr, "coterie: waiting for %s: %s\n", subject_.c_str(), why.c_str());
    shown_ = now;
    shown_cause_ = why;
  }
  return {};
}

void Outage::end() {
  if (shown_) std::fprintf(stderr, "coterie: %s is available again\n", subject_.c_str());
  since_ = shown_ = std::nullopt;
}

Result<void> Outage::insist(const std::function<Result<void>()>& attempt,
                            const IsPassing& is_passing) {
  for (Instant began = SystemClock().now();;) {
    auto done = attempt();
    if (done) end();
    if (done || !is_passing(done.error())) return done;
    if (wait_out_rate_limit(done.error(), patience_) && !patience_.is_interrupted()) {
      end();
      began = SystemClock().now();
      continue;
    }
    const bool is_first = !since_;
    if (auto waits = failed(done.error().message); !waits) return waits;
    if (is_first) since_ = began;
    std::this_thread::sleep_for(outage_retry_pause);
    if (patience_.is_interrupted()) return failed(done.error().message);
  }
}

Result<void> Outage::fail_over(const std::function<Result<void>()>& attempt,
                               const IsPassing& is_passing) {
  if (auto done = attempt(); done || !is_passing(done.error())) return done;
  since_ = SystemClock().now();
  return insist(attempt, is_passing);
}

Result<void> Outage::wait_for_file(const Error& error) {
  if (!patience_.follows() || error.code != ErrorCode::io || error.retry_after_ms == 0) {
    return std::unexpected(error);
  }
  auto waits = failed(error.message);
  if (waits) std::this_thread::sleep_for(std::chrono::milliseconds(error.retry_after_ms));
  return waits;
}

}  // namespace coterie::tool
