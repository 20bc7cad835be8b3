#pragma once

#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages.h"

namespace coterie::client {

/// Tracks which nodes have recently answered this client and which have failed. The client trusts
/// these observations more than the ring's list of dead nodes, because that list comes from a
/// single node, which may be isolated or may not have noticed a failure yet.
class NodeHealth {
 public:
  void on_answer(NodeId node, Instant now);
  /// Records a failed attempt. If the error suggests that the node is unhealthy, the client prefers
  /// other nodes for one second.
  void on_failure(NodeId node, ErrorCode code, Instant now);

  static constexpr int doubt_most = 2;
  /// Returns how likely a request to `node` is to fail, from 0 (the node seems fine) to 2 (it is
  /// dead or has just failed). `told` is the node's state as the cluster reported it. `is_usable`
  /// is false if the link to the node cannot be used at present.
  [[nodiscard]] int doubt(NodeId node, wire::Liveness told, bool is_usable, Instant now) const;

 private:
  struct Seen {
    NodeId node;
    Instant answered = Instant::min();
    Instant failed = Instant::min();
  };
  Seen& of(NodeId node);

  std::vector<Seen> seen_;  // when each node last answered and last failed; sorted by node
};

}  // namespace coterie::client
