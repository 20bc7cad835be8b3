#pragma once

#include <chrono>

#include "base/instant.h"
#include "ring/autopilot_state.h"

namespace coterie::service {

/// Notices that this process was frozen for so long that the autopilot may have removed the node.
/// The node then needs a moment to hear of that, and must not answer from its own copies meanwhile.
class StallWatch {
 public:
  /// Gossip needs longer than this to declare a node dead.
  static constexpr auto unnoticed = std::chrono::seconds(2);
  static constexpr auto time_to_hear = std::chrono::seconds(5);

  explicit StallWatch(Instant now) : ran_at_(now) {}

  /// Call this about once a second, and before may_be_removed().
  void note_running(Instant now, const autopilot::Policy& policy) {
    const bool removes = policy.replace_after.count() != 0 && !policy.is_dry_run;
    if (removes && now - ran_at_ > policy.replace_after + unnoticed) until_ = now + time_to_hear;
    ran_at_ = now;
  }
  [[nodiscard]] bool may_be_removed() const { return ran_at_ < until_; }

 private:
  Instant ran_at_;
  Instant until_ = Instant::min();
};

}  // namespace coterie::service
