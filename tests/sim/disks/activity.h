#pragma once

#include <memory>

#include "tests/sim/autopilot/trials.h"
#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Gives nodes bad disks and wrong clocks, one at a time. Status and guards must tell the truth
/// meanwhile, and no value may end early.
class DiskActivity : public Activity {
 public:
  /// Plays each DiskTrial of the recipe, and ends its faults afterwards.
  virtual void play_trials() = 0;
};

/// `autopilot` is null if the run has none. Otherwise the autopilot acts in place of an operator.
[[nodiscard]] std::unique_ptr<DiskActivity> make_disks(Scene& scene, Trials* autopilot);

}  // namespace coterie::sim
