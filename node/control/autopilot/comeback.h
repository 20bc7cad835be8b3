#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/address.h"
#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "node/control/members/gossip_driver.h"
#include "node/control/members/known_names.h"
#include "node/control/members/membership_status.h"
#include "node/control/orders/node_survey.h"

namespace coterie {

/// Runs on an empty node that has found a cluster. If the node is a member that has lost its disk
/// (lost_members.h), this class waits until recovering does no harm, and then asks for it.
class Comeback {
 public:
  /// The node must stop, do what --recover-as does, and start again.
  struct Order {
    NodeId member;
    std::vector<Address> seeds;  ///< the other members
  };
  struct Seams {
    const Clock& clock;
    Timers& timers;
    GossipDriver& gossip;
    const KnownNames& names;
    const NodeSurvey& survey;
    MembershipStatus& status;
    std::function<void(Order)> recover;  ///< called at most once; if null, nothing recovers
  };
  /// `self` has the facts that stay constant while the node runs.
  Comeback(Seams seams, NodeFacts self) : seams_(std::move(seams)), self_(std::move(self)) {}

  /// Call this whenever MembershipStatus has got a foreign epoch.
  void on_foreign_epoch();

 private:
  void look();
  void look_later();
  void judge(const FactsByAddress& answers);
  void wait(const Member* lost, const std::string& until);
  [[nodiscard]] const Member* lost_member(const FactsByAddress& answers) const;
  [[nodiscard]] std::string obstacle_in_gossip(const Member& lost) const;

  Seams seams_;
  NodeFacts self_;
  Alarm alarm_{seams_.timers, [this] { look(); }};
  std::optional<Instant> found_at_;  // when this node first saw an epoch of the cluster
  Instant hindered_at_;              // the last look at which the node could not recover
};

}  // namespace coterie
