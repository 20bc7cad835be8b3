#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/wire/codec.h"
#include "node/common/ring_view.h"
#include "node/peers/peer_links.h"

namespace coterie {

/// Sends a write to the owners in another site through one of them, the *relay*. So the write
/// crosses the link once. serve_relay() is the other side. Used by one thread.
class Relays {
 public:
  Relays(NodeId self, PeerLinks& links) : self_(self), links_(links) {}
  void set_view(std::shared_ptr<const RingView> view) { view_ = std::move(view); }

  /// Returns true if the node is in another site than this node.
  [[nodiscard]] bool is_far(NodeId node) const;
  /// Chooses the relay among recipients in one site. Returns nullopt if none can be reached.
  [[nodiscard]] std::optional<PeerLinks::Target> choose(std::span<const wire::Recipient> recipients,
                                                        PartitionId partition);
  /// Wraps the frame of a ReplicaWrite. `may_wait` lets it wait for a fuller bundle.
  [[nodiscard]] static Bytes wrap(std::vector<wire::Recipient> recipients, BytesView write,
                                  bool may_wait);
  [[nodiscard]] NodeId self() const { return self_; }

 private:
  NodeId self_;
  PeerLinks& links_;
  std::shared_ptr<const RingView> view_;
};

}  // namespace coterie
