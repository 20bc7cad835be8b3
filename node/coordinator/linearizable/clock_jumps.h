#pragma once

#include <chrono>
#include <optional>

#include "base/limits.h"
#include "node/coordinator/common/placement.h"

namespace coterie::coordinator {

/// Notices jumps of the wall clock. After one, a register's fresh answers may look old. If the
/// register forgot them, a repeated change would run twice.
class ClockJumps {
 public:
  /// Returns true if the wall clock has kept pace with the monotonic clock for as long as answers
  /// are kept. Only the time since the first call counts.
  [[nodiscard]] bool is_steady(const Now& now) {
    constexpr Duration kept = limits::register_outcome_kept;
    if (!since_ ||
        std::chrono::abs((now.wall - since_->wall) - (now.time - since_->time)) > kept / 10) {
      was_jump_ = since_.has_value();
      since_ = now;
    }
    return now.time - since_->time >= kept;
  }
  /// Returns true if the clock is not steady because of a jump, and not because of the start.
  [[nodiscard]] bool has_jumped(const Now& now) { return !is_steady(now) && was_jump_; }

 private:
  std::optional<Now> since_;
  bool was_jump_ = false;
};

}  // namespace coterie::coordinator
