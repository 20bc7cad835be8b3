#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "node/common/ring_view.h"
#include "ring/partition_marks.h"

namespace coterie {

/// The reason why a copy cannot do everything. If several apply, the last one counts.
enum class CopyTrouble : std::uint8_t { none, without_votes, full, refilling, hung, failed, away };

/// What a copy can do now.
struct CopyHealth {
  CopyTrouble trouble = CopyTrouble::none;
  bool can_read = false;
  bool can_write = false;  ///< it stores new data, and counts in the quorum of a write
  bool can_vote = false;   ///< in linearizable buckets
  bool is_source = false;  ///< a new owner can get the partition from it

  [[nodiscard]] bool has_bad_disk() const {
    return trouble == CopyTrouble::hung || trouble == CopyTrouble::failed;
  }
};

/// Says what a member's copy of a partition can do, by what the member has announced. Status,
/// readiness, guards, routing and the autopilot all rest on this function. Each has its own
/// evidence for `is_reachable`, such as gossip or an answer.
[[nodiscard]] CopyHealth copy_health(const MemberMeta& meta, bool is_reachable,
                                     PartitionId partition, std::uint32_t partitions);
/// The same for a node of the view. It is reachable if gossip sees it alive.
[[nodiscard]] CopyHealth copy_health(const RingView& view, NodeId node, PartitionId partition);

/// Returns the worst trouble that the disks of a member cause for any copy: none, full, hung or
/// failed.
[[nodiscard]] CopyTrouble worst_disk(const MemberMeta& meta);
/// Returns true if a disk of the member has failed or hangs. Such a member cannot hand over all its
/// data, so it is removed and replaced like a dead one.
[[nodiscard]] bool has_bad_disk(const MemberMeta& meta);
/// The same for a node of the view. Returns false if the node is unknown.
[[nodiscard]] bool has_bad_disk(const RingView& view, NodeId node);

/// Returns the copies for which `is_wanted` holds, even if their nodes are reachable.
[[nodiscard]] MarkedCopies copies_where(const RingView& view, bool (*is_wanted)(const CopyHealth&));

/// Returns the members that clients and coordinators use only if they must, sorted by id: those
/// that are slow, and those whose disks take no writes.
[[nodiscard]] std::vector<SlowNode> avoided_nodes(const RingView& view);

/// Says which shards are stuck, as in "shard 2 is stuck". `shards` is DiskTrouble::stuck, and not
/// 0.
[[nodiscard]] std::string stuck_words(std::uint64_t shards);

/// Returns the command that replaces a node whose disk has failed, as advice for an operator.
[[nodiscard]] std::string replace_advice(NodeId node);

}  // namespace coterie
