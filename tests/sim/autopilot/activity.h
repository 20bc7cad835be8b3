#pragma once

#include "tests/sim/autopilot/load.h"
#include "tests/sim/autopilot/trials.h"
#include "tests/sim/autopilot/watch.h"
#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Switches the autopilot on, and gives it uneven data and a hot spot that wanders.
class AutopilotActivity final : public Activity {
 public:
  explicit AutopilotActivity(Scene& scene)
      : scene_(scene),
        random_(scene.random.fork()),
        load_(scene.cluster, random_.fork(), scene.lasting_site()),
        watch_(scene, load_),
        trials_(scene, watch_.works) {}

  void prepare() override;
  void start() override;
  void stop() override;
  [[nodiscard]] bool is_idle() const override { return load_.is_idle(); }

  void play_trials();
  [[nodiscard]] Trials& trials() { return trials_; }
  /// Checks that the healed cluster stops changing, and that it has all copies then.
  void settle();

 private:
  void move_hot_spot();

  Scene& scene_;
  Random random_;
  AimedLoad load_;
  AutopilotWatch watch_;
  Trials trials_;
  bool is_stopped_ = false;
};

}  // namespace coterie::sim
