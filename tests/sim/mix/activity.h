#pragma once

#include "base/log.h"
#include "node/common/port.h"

namespace coterie::sim {

/// The clients of one feature, with their oracles. A run calls the functions from prepare() on in
/// the order in which they stand here. An activity reports violations to the Scene.
class Activity {
 public:
  Activity() = default;
  Activity(const Activity&) = delete;
  Activity& operator=(const Activity&) = delete;
  virtual ~Activity() = default;

  /// Called whenever a shard starts. The activity may add a task to it, which crashes and pauses
  /// with it.
  virtual void serve(Shard& /*shard*/, Timers& /*timers*/, Log& /*log*/) {}

  /// Creates buckets in the new cluster. It may let time pass.
  virtual void prepare() {}
  virtual void start() {}
  virtual void stop() {}
  /// Returns whether all calls have ended.
  [[nodiscard]] virtual bool is_idle() const = 0;
  /// Checks the healed cluster, and what the clients saw. It may let time pass.
  virtual void judge() {}
};

}  // namespace coterie::sim
