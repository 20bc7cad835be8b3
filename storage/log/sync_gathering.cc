#include "storage/log/sync_gathering.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/limits.h"

namespace coterie {

Duration SyncGathering::wait(Instant now) {
  if (std::exchange(has_new_write_, false)) last_arrival_ = now;
  if (!waiting_) measure_rate(now);
  const Instant due = last_sync_ + limits::sync_gap;
  if (is_busy_ && now >= paused_until_ && now < due) {
    const Instant middle = due - limits::sync_gap / 2;
    if (!waiting_ || now < middle) waiting_ = {.from = std::max(now, middle), .writes = writes_};
    return due - now;
  }
  if (waiting_) judge_wait(now);
  last_sync_ = now;
  return Duration::zero();
}

void SyncGathering::measure_rate(Instant now) {
  const Duration passed = now - window_began_;
  if (passed < limits::sync_rate_window) return;
  const auto gaps = static_cast<std::uint64_t>(passed / limits::sync_gap);
  is_busy_ = std::exchange(writes_, 0) >= gaps * limits::gathered_writes_least;
  window_began_ = now;
}

/// A wait can also be in vain by chance, so only a majority of such waits ends the gathering.
void SyncGathering::judge_wait(Instant now) {
  const auto writes = static_cast<Duration::rep>(writes_ - waiting_->writes);
  const bool is_vain = now - last_arrival_ > limits::sync_silence ||
                       writes * limits::sync_gap <
                           (now - waiting_->from) * Duration::rep{limits::gathered_writes_least};
  vain_waits_ = static_cast<std::uint8_t>(vain_waits_ << 1 | (is_vain ? 1 : 0));
  waiting_.reset();
  if (std::popcount(vain_waits_) < limits::vain_sync_waits) return;
  vain_waits_ = 0;
  paused_until_ = now + limits::sync_gathering_pause;
}

}  // namespace coterie
