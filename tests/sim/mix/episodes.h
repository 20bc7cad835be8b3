#pragma once

#include <optional>

#include "tests/sim/faults/key_rotations.h"
#include "tests/sim/faults/nemesis.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Plays the episodes that need no sites; see Episode. Each ends its faults before it returns.
class Episodes {
 public:
  explicit Episodes(Scene& scene)
      : scene_(scene), random_(scene.random.fork()), rotations_(scene.cluster, random_.fork()) {}

  void slow_node();
  void stall();
  void hiccups();
  void node_away();
  void node_leaves();
  void node_dies();
  void storm();

 private:
  void change_ring();

  Scene& scene_;
  Random random_;
  KeyRotations rotations_;
  std::optional<Nemesis> nemesis_;  // restarts nodes also after the storm
};

}  // namespace coterie::sim
