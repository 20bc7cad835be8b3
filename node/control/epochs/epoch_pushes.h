#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "base/wire/codec.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/calls.h"
#include "node/control/members/membership.h"
#include "ring/epoch.h"

namespace coterie {

/// Hands an epoch to the members at once, and learns which of them use it. Gossip also spreads
/// epochs, but too slowly for a flush, for which requests wait.
class EpochPushes {
 public:
  struct Seams {
    Calls& calls;
    const Membership& members;
    /// Called with each epoch that another node has pushed.
    EpochLog::Adopt learn;
    /// Passes the oldest epoch that a shard of this node uses to its argument, within a bounded
    /// time. The number is zero if a shard does not answer.
    std::function<void(std::function<void(EpochNumber)>)> epoch_in_use;
  };
  /// `uses_it` is true if the node has stored the epoch, and none of its shards uses an older one.
  using OnReply = std::function<void(NodeId node, bool uses_it)>;

  explicit EpochPushes(Seams seams) : seams_(std::move(seams)) {}

  /// Returns the members that gossip has not given up, including this node.
  [[nodiscard]] std::vector<NodeId> reachable() const;
  /// Sends the newest epoch to `nodes`. Calls `on_reply` once for each, during this call or later.
  void push(const std::vector<NodeId>& nodes, const OnReply& on_reply);
  /// Takes the epoch that another node has pushed. Calls `send` once with the answer.
  void answer(BytesView body, const wire::Envelope& envelope,
              std::function<void(Result<Bytes>)> send) const;

 private:
  Seams seams_;
};

}  // namespace coterie
