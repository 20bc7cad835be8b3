#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "base/env/timers.h"

namespace coterie {

/// A restartable timer with a fixed callback. The destructor cancels the timer.
class SingleTimer {
 public:
  SingleTimer(Timers& timers, std::function<void()> call)
      : timers_(timers), call_(std::move(call)) {}
  ~SingleTimer() { cancel(); }
  SingleTimer(const SingleTimer&) = delete;
  SingleTimer& operator=(const SingleTimer&) = delete;

  /// Schedules the callback to run once, with the delay `after`. Does nothing if the timer is
  /// already running.
  void start(Duration after) {
    if (id_) return;
    id_ = timers_.start(after, [this]() {
      id_.reset();
      call_();
    });
  }
  void cancel() {
    if (id_) timers_.cancel(*id_);
    id_.reset();
  }
  [[nodiscard]] bool is_running() const { return id_.has_value(); }

 private:
  Timers& timers_;
  const std::function<void()> call_;
  std::optional<TimerId> id_;
};

}  // namespace coterie
