#pragma once

#include <functional>
#include <optional>
#include <set>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "node/ports/redis/sentinel/topology.h"

namespace coterie::redis {

/// Watches the Topology of one shard, and reports its changes.
///
/// Jedis goes to the master in the last event that it hears from any node. A node that is being cut
/// off loses its neighbours one after the other, and seems to have a quorum in between. So a loss
/// is reported only when each member has either answered a new probe or counts as lost.
class Announcer {
 public:
  using OnAnswer = std::move_only_function<void()>;
  struct Parts {
    std::function<Topology()> topology;
    /// Returns the other members that hold data, except those that are lost or have stopped.
    std::function<std::set<NodeId>()> members;
    /// Asks a node, and calls the function if it answers.
    std::function<void(NodeId, OnAnswer)> probe;
    std::function<bool()> has_subscribers;
    std::function<void(const Topology& before, const Topology& after)> report;
  };

  Announcer(const Clock& clock, Timers& timers, Parts parts);

 private:
  /// The probes that were sent for one change.
  struct Round {
    Topology topology;
    Instant began;
    Instant next_probes;
    std::set<NodeId> answered = {};
  };

  void check();
  void report(Topology topology);
  /// Returns true if the change to this topology may be reported. Otherwise sends the probes that
  /// are due.
  [[nodiscard]] bool is_proven(const Topology& topology);

  const Clock& clock_;
  Parts parts_;
  std::optional<Topology> reported_;
  std::optional<Round> round_;
  Alarm alarm_;
  Lifeline lifeline_;
};

}  // namespace coterie::redis
