#pragma once

#include <string>

#include "base/env/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "node/control/epochs/epoch_decisions.h"
#include "node/control/members/membership.h"

namespace coterie {

/// Proposes a new epoch if the latest one has an outdated address for this node. Running members
/// learn the current address by gossip, but a node that is starting up knows only the addresses in
/// its stored epoch.
class AddressCorrection {
 public:
  struct Seams {
    const Clock& clock;
    Log& log;
    const Membership& members;
    EpochDecisions& decisions;
  };
  /// `address` is the address at which other nodes reach this node's gossip door.
  AddressCorrection(Seams seams, std::string address, Random random)
      : seams_(seams), address_(std::move(address)), random_(random) {}

  /// Delays any correction of the address by a few seconds, to let the node finish starting up.
  /// Call this when the node starts talking to its peers.
  void start();
  /// Proposes a new epoch if the latest one has a wrong address for this node. Call this
  /// periodically, but only while this node is a member.
  void look();

 private:
  void propose();

  Seams seams_;
  std::string address_;
  Random random_;
  Instant not_before_;
  unsigned failures_ = 0;  // how many proposals have failed since the last success
};

}  // namespace coterie
