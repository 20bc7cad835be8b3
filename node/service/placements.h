#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "base/env/clock.h"
#include "base/ids.h"
#include "node/common/ring_view.h"
#include "node/coordinator/common/placement.h"
#include "node/peers/peer_links.h"
#include "node/transfer/hinted_handoff/record_hints.h"

namespace coterie::service {

/// Determines which nodes can currently serve a partition: the owners that this shard can reach. In
/// sloppy buckets, fallbacks replace unreachable owners. Not thread-safe.
class Placements {
 public:
  struct Asked {
    PartitionId partition;
    bool is_sloppy = false;
    bool is_put = false;
    bool is_local = false;  ///< only owners in this node's site may coordinate the request
  };

  Placements(NodeId self, const Clock& clock, PeerLinks& links, const transfer::RecordHints& hints)
      : self_(self), clock_(clock), links_(links), hints_(hints) {}

  void set_view(std::shared_ptr<const RingView> view);

  /// Returns true if this node, as an owner, answers requests for the partition. During a cut-over,
  /// an old owner still answers requests that another node passed on, because that node may not
  /// know of the cut-over yet.
  [[nodiscard]] bool owns(PartitionId partition, bool was_forwarded) const;
  /// Returns true if this node coordinates writes to the partition's registers. It does if it is
  /// the first of the reachable owners with the fewest broken links, or if another node has passed
  /// the request on. Slow owners come after the others. With this rule a register nearly always has
  /// a single coordinator, so ballots rarely compete.
  [[nodiscard]] bool coordinates(PartitionId partition, bool was_forwarded);
  /// Returns the owner that this rule chooses.
  [[nodiscard]] NodeId first_choice(PartitionId partition);
  /// Returns true if a majority of the owners is likely to answer.
  [[nodiscard]] bool has_majority(PartitionId partition);
  [[nodiscard]] bool has_reader_in_own_site(PartitionId partition) const;
  /// Returns true if this node is an owner, or if another owner is likely to answer.
  [[nodiscard]] bool has_ready_owner(PartitionId partition);
  /// Returns true if this node has announced that its copy lies on a full disk.
  [[nodiscard]] bool has_full_disk(PartitionId partition) const;
  /// Returns how many other owners are likely to answer, and have disks that take new data.
  [[nodiscard]] std::size_t other_writers(const Asked& asked);
  /// Returns true if an owner runs a release that lacks this bit of base/wire/feature_bits.h.
  [[nodiscard]] bool has_owner_without(std::uint64_t feature, PartitionId partition) const;
  /// Returns true if this node coordinates requests in place of the owners. It does so if it can
  /// reach none of them and is one of the first fallbacks. All other nodes pass requests for the
  /// partition on to one of these fallbacks.
  [[nodiscard]] bool stands_in(PartitionId partition);
  /// Returns what the coordinator must know about the request's partition, such as its owners and
  /// fallbacks. The result is valid until the next call.
  [[nodiscard]] coordinator::Placement of(const Asked& asked);
  /// Returns the nodes to forward a request to if this node does not own the request's partition,
  /// in order of preference.
  [[nodiscard]] std::vector<PeerLinks::Target> others(const Asked& asked, bool prefers_own_site);
  /// Stops sending writes to `fallback` for a while. Call this when the fallback has refused a
  /// write because it cannot keep more hints.
  void note_hints_full(NodeId fallback);

 private:
  /// Orders the owners as coordinators: whether one is not ready, its broken links, whether it is
  /// slow.
  using Handicap = std::tuple<bool, std::ptrdiff_t, bool>;

  [[nodiscard]] Handicap handicap_of(NodeId node, PartitionId partition);
  [[nodiscard]] coordinator::Reach reach_of(NodeId node, PartitionId partition);
  [[nodiscard]] bool is_elsewhere(NodeId node) const;
  [[nodiscard]] bool is_ready(NodeId node, PartitionId partition);
  [[nodiscard]] std::ptrdiff_t broken_links_of(NodeId node) const;
  [[nodiscard]] const std::vector<NodeId>& fallbacks_of(PartitionId partition);
  void find_fallbacks(PartitionId partition, bool with_full);

  NodeId self_;
  const Clock& clock_;
  PeerLinks& links_;
  const transfer::RecordHints& hints_;
  std::shared_ptr<const RingView> view_;
  std::string site_;                 // this node's site
  std::vector<NodeId> broken_ends_;  // both ends of each broken link, sorted
  // The owners in the placement that was returned last.
  std::vector<coordinator::Owner> owners_;
  std::vector<NodeId> fallbacks_;  // the fallbacks in the placement that was returned last
  // True if the last placement left out a fallback because that fallback has no room for more
  // hints.
  bool are_hints_full_ = false;
  /// A cache of each partition's fallbacks: the nodes after the owners in its preference list.
  std::map<PartitionId, std::vector<NodeId>> lists_;
  std::map<NodeId, Instant> hints_full_until_;
};

}  // namespace coterie::service
