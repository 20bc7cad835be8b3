#include "client/tool/outage.h"

#include <cstdio>
#include <thread>

#include "base/env/posix/system.h"
#include "client/core/lock_rules.h"

namespace coterie::tool {

bool is_passing(const Error& error) {
  return client::may_pass(error) && error.code != ErrorCode::io && error.code != ErrorCode::closed;
}

Result<void> Outage::failed(const std::string& why) {
  const Instant now = SystemClock().now();
  const bool is_new = !since_;
  if (is_new) since_ = now;
  if (patience_.is_interrupted() ||
      (patience_.retry_for && now - *since_ >= *patience_.retry_for)) {
    return fail(ErrorCode::unavailable, "gave up waiting for " + subject_ + ": " + why);
  }
  if (is_new || now >= shown_ + outage_reminder_pause) {
    std::fprintf(stderr, "coterie: waiting for %s: %s\n", subject_.c_str(), why.c_str());
    shown_ = now;
  }
  return {};
}

void Outage::end() {
  if (since_) std::fprintf(stderr, "coterie: %s is available again\n", subject_.c_str());
  since_.reset();
}

Result<void> Outage::insist(const std::function<Result<void>()>& attempt) {
  for (;;) {
    auto done = attempt();
    if (done) end();
    if (done || !is_passing(done.error())) return done;
    if (auto waits = failed(done.error().message); !waits) return waits;
    std::this_thread::sleep_for(outage_retry_pause);
  }
}

}  // namespace coterie::tool
