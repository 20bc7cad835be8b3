#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/wire/codec.h"
#include "node/shard/copies/copy_answers.h"
#include "node/shard/copies/held_copies.h"
#include "node/shard/snapshots/quorum.h"
#include "storage/store_snapshot.h"

namespace coterie::snapshots {

/// This shard's part of one snapshot: its records, and what it knew at that moment.
class Kept {
 public:
  struct Moment {
    NodeId self;
    std::shared_ptr<const Epoch> epoch;
    WallTime time;
    std::vector<BucketId> buckets;  ///< sorted; the epoch has them all
    std::shared_ptr<StoreSnapshot> records;
  };
  /// A copy counts for the snapshot only if it could answer a read of each bucket now.
  Kept(Moment moment, HeldCopies& held);

  [[nodiscard]] const Moment& moment() const { return moment_; }
  [[nodiscard]] const Quorum& quorum() const { return quorum_; }
  [[nodiscard]] bool has(BucketId bucket) const;
  /// Returns this shard's copies that count, for wire::SnapshotStepReply.
  [[nodiscard]] Bytes own_copies() const;
  /// Learns which copies of other nodes count. Errors: unavailable (they are too few).
  [[nodiscard]] Result<void> open(BytesView copies);

  /// Returns the nodes whose copies count, this node first. Returns an empty list if this node's
  /// own copy does not count.
  [[nodiscard]] std::vector<NodeId> sources(PartitionId partition) const;
  void note_answer(NodeId node, PartitionId partition, const Error* failure);
  /// Returns true if the node has not answered its last request.
  [[nodiscard]] bool is_away(NodeId node) const { return away_.contains(node); }

  /// Describes what page() reads, for Store::fetch().
  [[nodiscard]] Wanted wanted(const wire::SnapshotScan& scan) const;
  /// Errors: not_found (this copy is not part of the snapshot), unsure, unavailable, corrupt, io.
  [[nodiscard]] Result<CopyPage> page(const wire::SnapshotScan& scan);

 private:
  struct Copy {
    replica::PartitionCopy state;
    std::vector<NodeId> sources = {};
  };

  const Moment moment_;
  HeldCopies& held_;
  const Quorum quorum_;
  std::map<PartitionId, Copy> copies_;
  std::set<NodeId> away_;
  Bytes last_damaged_;  // the key of the damaged record that was reported last
};

}  // namespace coterie::snapshots
