#include "client/core/connections/window.h"

#include <algorithm>
#include <utility>

namespace coterie::client {
namespace {

// The minimum size of the window (the limit on requests in flight). A size below 1 makes the client
// wait before it sends again. At 1/2 it waits as long as the overloaded shard asked, at 1/4 twice
// as long, and at 1/16 eight times as long. It never waits longer than hold_most.
constexpr double least_size = 1.0 / 16;
constexpr int latency_weight = 8;
constexpr std::chrono::seconds hold_most(1);

}  // namespace

Window::Window(std::size_t most)
    : most_(static_cast<double>(most)),
      size_(static_cast<double>(std::min(most, limits::client_window_begin))) {}

bool Window::is_known(const Kind& kind) {
  return std::min(kind.best, kind.best_before) != Duration::max();
}

Duration Window::allowed(const Kind& kind) {
  return std::min(kind.best, kind.best_before) + limits::client_latency_target;
}

void Window::on_answer(const Answer& answer, Instant now) {
  // Ignore requests sent before the window (the limit on requests in flight) last shrank. Their
  // latency does not reflect the current limit.
  if (now - answer.took < shrunk_at_) return;
  Kind& kind = kinds_[answer.is_write ? 1 : 0];
  kind.least = std::min(kind.least, answer.took);
  kind.best = std::min(kind.best, answer.took);
  latency_ =
      latency_ == Duration{} ? answer.took : latency_ + (answer.took - latency_) / latency_weight;
  if (interval_end_ == Instant::min()) interval_end_ = now + limits::queue_delay_interval;
  if (now >= interval_end_) look_at_queue(answer.under_way, now);
  if (answer.took <= allowed(kind)) grow(answer.under_way);
}

void Window::on_silence(const Answer& so_far, Instant now) {
  const Kind& kind = kinds_[so_far.is_write ? 1 : 0];
  if (!is_known(kind) || so_far.took <= allowed(kind) || now - so_far.took < shrunk_at_) return;
  shrink(static_cast<double>(so_far.under_way) / 2, now);
}

void Window::on_late_error(const Answer& error, Instant now) {
  Kind& kind = kinds_[error.is_write ? 1 : 0];
  if (!is_known(kind) || now - error.took < shrunk_at_) return;
  kind.least = std::min(kind.least, error.took);
  if (now >= interval_end_) look_at_queue(error.under_way, now);
}

void Window::on_scan(std::size_t under_way) {
  grow(under_way);
}

void Window::grow(std::size_t under_way) {
  if (2 * under_way < size()) return;
  size_ = std::min(most_, size_ + (is_fast_ ? 1 : 1.0 / 16));
}

/// Lowers the limit on requests in flight to `to`, but not below limits::client_window_begin. The
/// shard is only slow and has not refused anything, so it can still take that minimum.
void Window::shrink(double to, Instant now) {
  constexpr double least = limits::client_window_begin;
  size_ = std::min(size_, std::max(least, to));
  is_fast_ = false;
  shrunk_at_ = now;
}

void Window::look_at_queue(std::size_t under_way, Instant now) {
  bool is_standing = true;
  double too_long = 1;
  bool has_any = false;
  for (Kind& kind : kinds_) {
    if (kind.least == Duration::max()) continue;
    has_any = true;
    is_standing = is_standing && kind.least > allowed(kind);
    too_long = std::max(too_long, std::chrono::duration<double>(kind.least) /
                                      std::chrono::duration<double>(allowed(kind)));
    kind.least = Duration::max();
  }
  interval_end_ = now + limits::queue_delay_interval;
  if (is_standing && has_any) {
    const double used = std::min(size_, static_cast<double>(under_way));
    shrink(used / std::min(2.0, too_long), now);
  }
  if (now < memory_end_) return;
  memory_end_ = now + limits::client_latency_memory;
  for (Kind& kind : kinds_) kind.best_before = std::exchange(kind.best, Duration::max());
}

void Window::on_refusal(std::size_t under_way, Instant now, Duration pause) {
  if (now < quiet_until_) return;
  quiet_until_ = now + pause;
  is_fast_ = false;
  size_ = std::max(least_size, std::min(size_, static_cast<double>(under_way)) / 2);
  if (size_ >= 1) return;
  const auto hold = std::chrono::duration_cast<Duration>(pause / size_ / 2);
  held_until_ = now + std::min<Duration>(hold, hold_most);
  quiet_until_ = held_until_;
}

}  // namespace coterie::client
