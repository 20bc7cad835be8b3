#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "tests/sim/autopilot/watch.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Plays each Trial, and ends its faults afterwards. A trial demands that the autopilot acts if the
/// policy leaves no doubt about that. The AutopilotWatch finds the actions that must not happen.
class Trials {
 public:
  Trials(Scene& scene, AutopilotWatch::Works& works)
      : scene_(scene), works_(works), policy_(scene.recipe.policy), random_(scene.random.fork()) {}

  void play(Trial trial);
  /// Gives the order to the node, and waits for the answer. Gives up if there is none.
  std::optional<topology::Answer> order(SimNode& node, const topology::Order& order);
  /// Makes sure that the other nodes could take over the copies of this one.
  void provide_for(const SimNode& node);
  void expect_removal(const SimNode& node);

 private:
  void nodes_arrive();
  void node_is_lost();
  void node_is_cut_off();
  void node_flaps();
  void one_way_cut();
  void node_is_drained();
  void several_vanish();
  void upgrade();
  void operator_stages();
  void clock_is_days_off();
  void disk_is_lost();

  /// Returns the members that own partitions, in a random order.
  [[nodiscard]] std::vector<SimNode*> owners();
  SimNode& start_newcomer(const SimNode& like, bool is_spare);
  void block(const SimNode& node, bool outgoing, bool incoming);
  /// Waits until the autopilot has done something, and its change has ended.
  void expect(bool is_allowed, const std::function<bool()>& is_done, const std::string& what);
  /// Starts a node that was away. If it was removed meanwhile, it must stop serving.
  void let_return(SimNode& node);
  /// Waits for longer than the autopilot would need to give up a dead node.
  void tempt();
  void come_to_rest();

  Scene& scene_;
  AutopilotWatch::Works& works_;
  const autopilot::Policy& policy_;
  Random random_;
};

}  // namespace coterie::sim
