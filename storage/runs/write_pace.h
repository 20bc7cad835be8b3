#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/instant.h"
#include "storage/runs/run_limits.h"

namespace coterie::runs {

/// Makes the checkpoint thread rest between short pieces of its work, so that requests find a free
/// core (docs/internals/storage.md, Pacing). Each rest needs a new call of allow(). So the work
/// runs at full speed as soon as the event loop stops asking.
class WritePace {
 public:
  using Sleep = std::function<void(Duration)>;

  /// If `sleep` is empty, the thread never rests.
  explicit WritePace(Sleep sleep) : sleep_(std::move(sleep)) {}

  /// Allows one rest. `slack` is its share of the longest rest, from 0 to 1. Any thread may call
  /// this.
  void allow(double slack) { allowed_.store(slack, std::memory_order_relaxed); }
  /// Limits the slack of all later rests. See merge_slack().
  void set_merge_slack(double slack) { merge_slack_ = slack; }
  /// Says whether somebody waits for the current merge.
  void set_awaited(bool is_awaited) { is_awaited_ = is_awaited; }
  /// Counts the bytes of an entry that the thread has handled, and may rest.
  void count(std::uint64_t bytes) {
    unrested_bytes_ += bytes;
    if (unrested_bytes_ >= limits::unrested_bytes) rest();
  }
  /// Returns the number of rests so far. Any thread may call this.
  [[nodiscard]] std::uint64_t rests() const { return rests_.load(std::memory_order_relaxed); }

 private:
  void rest() {
    unrested_bytes_ = 0;
    const double slack = std::min({allowed_.exchange(0, std::memory_order_relaxed), merge_slack_,
                                   is_awaited_ ? limits::awaited_slack : 1});
    if (slack <= 0 || !sleep_) return;
    rests_.fetch_add(1, std::memory_order_relaxed);
    sleep_(std::chrono::duration_cast<Duration>(limits::checkpoint_rest * slack));
  }

  const Sleep sleep_;
  std::atomic<double> allowed_ = 0;
  std::atomic<std::uint64_t> rests_ = 0;
  double merge_slack_ = 1;
  bool is_awaited_ = false;
  std::uint64_t unrested_bytes_ = 0;
};

}  // namespace coterie::runs
