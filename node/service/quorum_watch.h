#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/env/clock.h"
#include "base/ids.h"
#include "node/common/ring_view.h"
#include "node/peers/peer_links.h"
#include "node/service/owned_messages.h"
#include "node/service/standing.h"

namespace coterie::service {

/// Says for which requests a node can still get a quorum, although it has lost some members. In a
/// doubtful case, the answer is yes. Pure.
class QuorumMap {
 public:
  enum class Use : std::uint8_t { read, write };

  /// `lost` is sorted. Both references must outlive this object.
  QuorumMap(const RingView& view, NodeId self, const std::vector<NodeId>& lost)
      : view_(view), self_(self), lost_(lost) {}

  [[nodiscard]] bool has_quorum(const Bucket& bucket, PartitionId partition, Use use) const;
  /// Returns true if clients of the bucket should stay with this node. It must be able to read and
  /// write half of the partitions. Fewer are enough if it reaches half of the members, because no
  /// other node can then do much better.
  [[nodiscard]] bool serves(const Bucket& bucket) const;
  /// Returns true if the lost members could have removed this node, and could keep all copies
  /// without it. It would not have heard of that.
  [[nodiscard]] bool may_be_removed() const;

 private:
  [[nodiscard]] bool is_lost(NodeId node) const;
  [[nodiscard]] bool may_answer(NodeId owner, PartitionId partition) const;
  [[nodiscard]] bool has_site_quorum(SiteQuorum sites, PartitionId partition) const;

  const RingView& view_;
  NodeId self_;
  const std::vector<NodeId>& lost_;
};

/// Keeps track of the nodes that one shard has lost, and of what it can serve without them. It is
/// cheap enough to be asked for each request.
class QuorumWatch {
 public:
  QuorumWatch(NodeId self, const Clock& clock, PeerLinks& links)
      : self_(self), clock_(clock), links_(links) {}

  void set_view(std::shared_ptr<const RingView> view);
  void announce_stop() { is_stopping_ = true; }

  /// Returns PeerLinks::lost_nodes(), which may be a moment old.
  [[nodiscard]] const std::vector<NodeId>& lost(Instant now) const;
  /// Returns true if the request needs lost nodes. Call lost() first.
  [[nodiscard]] bool lacks_quorum(const AnyRequest& request) const;
  [[nodiscard]] Standing standing(Audience audience) const;
  /// Checks a read with the bucket's own R. If that is a minority, but promises to find each
  /// acknowledged write, a removed node could break the promise by itself. Errors: unavailable.
  [[nodiscard]] Result<void> check_read(const Bucket& bucket) const;

 private:
  [[nodiscard]] QuorumMap map() const { return {*view_, self_, lost_}; }
  [[nodiscard]] bool serves(Audience audience, const std::vector<NodeId>& lost) const;

  NodeId self_;
  const Clock& clock_;
  PeerLinks& links_;
  std::shared_ptr<const RingView> view_;
  bool is_stopping_ = false;
  bool has_bad_disk_ = false;
  bool has_met_quorum_ = false;
  mutable Instant fresh_until_ = Instant::min();
  mutable std::vector<NodeId> lost_;
  mutable std::map<Audience, bool> served_;  // the results of serves() for `view_` and `lost_`
};

}  // namespace coterie::service
