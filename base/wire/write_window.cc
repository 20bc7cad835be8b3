#include "base/wire/write_window.h"

#include <algorithm>
#include <chrono>
#include <string>

namespace coterie {
namespace {

std::uint64_t rounded_up_ms(Duration duration) {
  return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

}  // namespace

std::uint64_t WriteWindow::open(Instant now, WallTime cluster_time, Duration length) {
  const auto clock_ms = static_cast<std::uint64_t>(cluster_time.time_since_epoch().count());
  // If the owner has proved to be ahead of `cluster_time`, its time counts on.
  const std::uint64_t counted_ms = lead_ms_ == 0 ? 0 : sent_ms_ + rounded_up_ms(now - opened_);
  opened_ = now;
  // The last millisecond belongs to the window, and both its start and its length are rounded.
  closes_ = std::max<Instant>(closes_, now + length + extra_ + std::chrono::milliseconds(2));
  sent_ms_ = std::max({clock_ms, counted_ms, abandoned_ms_});
  not_after_ms_ = std::max(not_after_ms_, sent_ms_ + rounded_up_ms(length + extra_));
  return not_after_ms_;
}

bool WriteWindow::widen(const Error& refusal, Instant now) {
  if (refusal.code != ErrorCode::expired || refusal.retry_after_ms == 0 || not_after_ms_ == 0) {
    return false;
  }
  // The round trip explains a part of the delay. The rest comes from a clock that is or was ahead.
  const Duration trip = now - opened_;
  const std::uint64_t delay_ms = not_after_ms_ - sent_ms_ + refusal.retry_after_ms;
  extra_ = std::max(extra_, trip);
  std::uint64_t more_ms = delay_ms - std::min(delay_ms, rounded_up_ms(trip));
  if (refusal.retry_after_ms == UINT32_MAX) more_ms += lead_ms_;  // the field is too small for it
  lead_ms_ += more_ms;
  sent_ms_ += more_ms;
  return true;
}

Instant WriteWindow::abandon() {
  abandoned_ms_ = not_after_ms_;
  return closes_;
}

Result<void> check_window(std::uint64_t not_after_ms, std::uint64_t at_ms) {
  if (not_after_ms == 0 || at_ms <= not_after_ms) return {};
  const std::uint64_t delay_ms = at_ms - not_after_ms;
  return std::unexpected(Error{
      .code = ErrorCode::expired,
      .message = "the write reached its owner " + std::to_string(delay_ms) +
                 " ms too late; this attempt was not executed",
      .retry_after_ms = static_cast<std::uint32_t>(std::min<std::uint64_t>(delay_ms, UINT32_MAX))});
}

}  // namespace coterie
