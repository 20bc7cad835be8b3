#pragma once

#include <map>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "node/control/members/calls.h"
#include "node/control/members/membership.h"
#include "node/control/members/silence.h"
#include "node/control/members/tcp_probes.h"

namespace coterie {

/// Shows this cluster's epoch to a stranger that runs at the address of a member. The stranger may
/// be that member after the loss of its disk. It then learns that it must not found a cluster, or
/// that it has founded one by mistake (see Founding).
///
/// Nodes of different clusters refuse each other's hellos. So this class has connections of its
/// own, whose hellos name no cluster.
class AddressClaims {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    const Membership& members;
    const TcpProbes& questions;
    Calls::MakeHello hello;
  };
  explicit AddressClaims(const Seams& seams);

  /// Sends the epoch to `door`, if a stranger with this cluster's name and gossip key runs there.
  /// Does nothing if that was tried a moment ago. This node must be a member.
  ///
  /// A stranger that has a cluster may stop serving. So it gets the epoch only while at least half
  /// of the members are alive: a forgotten node of an abandoned cluster must not stop its
  /// successor.
  void claim(const Address& door, Silence why);
  /// The owner passes the transport and its events to this object.
  [[nodiscard]] Calls& calls() { return calls_; }

 private:
  Seams seams_;
  Calls calls_;
  std::map<Address, Instant> not_before_;
};

}  // namespace coterie
