#pragma once

#include <string>

#include "tests/sim/disks/probes.h"
#include "tests/sim/disks/status_watch.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// An operator who asks the admin port's handlers for drains and plans, and never forces one. If a
/// guard accepts, requests must go on succeeding. It must not refuse a harmless order for good.
class GuardChecks {
 public:
  GuardChecks(Scene& scene, const StatusWatch& watch, Probes& probes, Random random)
      : scene_(scene), watch_(watch), probes_(probes), random_(random) {}

  /// Demands that writes succeed in all partitions, if the true conditions of the nodes allow that.
  void expect_service(const std::string& when);
  /// Asks at each owner whether it may be drained, and carries out one drain that is accepted. It
  /// starts that node again, unless it is `sick`.
  void try_drains(SimNode& sick);
  /// Tries to replace the sick node, or to change the ring beside it. The ring must have no sites.
  void try_plan(SimNode& sick);

 private:
  /// Returns the guard's answer, but does not stop the node.
  [[nodiscard]] static Result<std::string> ask_drain(const SimNode& node);
  void replace(SimNode& desk, SimNode& sick);
  /// Stages the change that the JSON `fields` describe, and commits it.
  [[nodiscard]] Result<void> commit(SimNode& desk, const std::string& fields);
  [[nodiscard]] Result<topology::Answer> order(SimNode& desk, const topology::Order& order);
  void probe(const std::string& when);

  Scene& scene_;
  const StatusWatch& watch_;
  Probes& probes_;
  Random random_;
};

}  // namespace coterie::sim
