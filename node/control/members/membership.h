#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "base/address.h"
#include "base/ids.h"
#include "gossip/gossip.h"
#include "node/control/epochs/epoch_log.h"

namespace coterie {

/// Looks up which nodes belong to the cluster and where they listen, using gossip and the newest
/// epoch. It has no state of its own.
class Membership {
 public:
  /// `epochs` and `gossip` must outlive this object.
  Membership(NodeId self, const EpochLog& epochs, const gossip::Gossip& gossip)
      : self_(self), epochs_(epochs), gossip_(gossip) {}

  [[nodiscard]] NodeId self() const { return self_; }
  /// Returns the newest epoch, or nullptr if this node has none yet.
  [[nodiscard]] const std::shared_ptr<const Epoch>& epoch() const { return epochs_.newest(); }

  /// Returns true if the newest epoch lists this node, even if a change is removing it as dead.
  [[nodiscard]] bool is_named() const;
  /// Returns true if the newest epoch lists this node and no change is removing it as dead.
  /// Otherwise this node must not serve requests.
  [[nodiscard]] bool is_member() const;

  /// Returns the address of a node's gossip door, or nullopt if neither gossip nor the epoch has
  /// it. Call it only once this node has an epoch.
  [[nodiscard]] std::optional<Address> address_of(NodeId node) const;
  /// Returns the address of every member whose address is known. Call it only once this node has an
  /// epoch.
  [[nodiscard]] std::vector<Address> addresses() const;
  /// Returns the encoded MemberMeta of a node, or no bytes if gossip does not know the node.
  [[nodiscard]] BytesView meta_of(NodeId node) const;

  /// Returns true if gossip reports the node as alive or suspect.
  [[nodiscard]] bool is_heard(NodeId node) const;
  /// Returns true if gossip knows that the node is dead or has left.
  [[nodiscard]] bool is_away(NodeId node) const;
  /// Returns true if the node has last announced that a disk has failed or hangs.
  [[nodiscard]] bool has_bad_disk(NodeId node) const;
  /// Returns the nodes that gossip reports as alive. A node that is being removed as dead is left
  /// out, even if it responds. Call this only once this node has an epoch.
  [[nodiscard]] std::vector<NodeId> alive() const;

 private:
  NodeId self_;
  const EpochLog& epochs_;
  const gossip::Gossip& gossip_;
};

}  // namespace coterie
