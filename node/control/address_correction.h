#pragma once

#include <string>

#include "base/env/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "node/control/epoch_decisions.h"
#include "node/control/membership.h"

namespace coterie {

/// Proposes an epoch with this node's current address if the newest epoch has an old one. Running
/// members learn the address by gossip, but a node that starts knows only the addresses in its
/// epoch.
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

  /// Call this when the node begins to communicate. For the next few seconds, look() corrects
  /// nothing, so that the node can start up.
  void start();
  /// Proposes a new epoch if the newest one has a wrong address for this node. This node must be a
  /// member. Call this from time to time.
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
