#pragma once

#include <cstdint>
#include <vector>

#include "base/codec.h"
#include "base/wire/messages.h"

/// The messages with which a tool takes and reads a snapshot of the cluster
/// (docs/internals/snapshots.md). Each goes to one shard, and is never passed on.
namespace coterie::wire {

/// The numbers are part of the protocol.
enum class SnapshotAction : std::uint8_t {
  greet = 0,   ///< asks for the shard's epoch
  pause = 1,   ///< keeps the shard's state, and holds its replies back
  resume = 2,  ///< ends the pause; fails if the pause has ended by itself
  open = 3,    ///< names the copies that count; fails if they are too few
  renew = 4,   ///< extends the lease; the first one also starts a checkpoint
  drop = 5,
};

struct SnapshotCopy {
  NodeId node;
  PartitionId partition;
};

// A list of copies travels as bytes, because it can have more entries than a frame may have tables.
inline void append_copy(Bytes& list, const SnapshotCopy& copy) {
  ByteWriter writer(list);
  writer.u64(copy.node.high);
  writer.u64(copy.node.low);
  writer.u32(copy.partition.value);
}
[[nodiscard]] inline std::vector<SnapshotCopy> read_copies(BytesView list) {
  std::vector<SnapshotCopy> out(list.size() / (sizeof(NodeId) + sizeof(std::uint32_t)));
  ByteReader reader(list);
  for (SnapshotCopy& copy : out) copy = {{reader.u64(), reader.u64()}, PartitionId{reader.u32()}};
  return out;
}

struct SnapshotBucket {
  BucketId id;
};

struct SnapshotStep {
  std::uint64_t snapshot = 0;  ///< a random number
  SnapshotAction action = SnapshotAction::greet;
  // The next three fields are for `pause`.
  EpochNumber epoch = {};
  std::uint32_t pause_ms = 0;
  std::vector<SnapshotBucket> buckets = {};
  BytesView copies = {};  ///< for `open`: those of this shard's partitions
};

struct SnapshotStepReply {
  EpochNumber epoch = {};
  BytesView copies = {};  ///< after `resume`: the shard's copies that count
  bool is_ready = false;  ///< after `renew`: the shard can serve reads
};

/// The numbers are part of the protocol.
enum class SnapshotPart : std::uint8_t {
  page = 0,      ///< `arguments` is a BackupScan, and the result is a BackupPage
  records = 1,   ///< of a register: `arguments` is a ChangesRead, and the result is a ChangesReply
  decision = 2,  ///< of a home: the result has the writes that it has decided for `lock`
};

/// Asks a shard to read from a quorum of the snapshot's copies.
struct SnapshotRead {
  std::uint64_t snapshot = 0;
  PartitionId partition;
  SnapshotPart part = SnapshotPart::page;
  BytesView key = {};  ///< the stored key of a register
  BytesView arguments = {};
  std::uint64_t lock = 0;  ///< from an earlier reply
  BytesView writes = {};   ///< what the home has decided for `lock`
};

struct SnapshotReadReply {
  BytesView result = {};
  std::uint64_t digest = 0;  ///< tells this state of the register from other ones
  /// If not empty, there is no result, because the register has a lock that the request did not
  /// name. This is the stored key of the lock's home.
  BytesView home = {};
  std::uint64_t lock = 0;
  /// The locks for which the register has a decision, 8 bytes each. A read of a decision gets
  /// only the one that it has named.
  BytesView decisions = {};
};

/// Like ReplicaScan, in a snapshot. Only nodes send this.
struct SnapshotScan {
  std::uint64_t snapshot = 0;
  PartitionId partition;
  BytesView from;
  BytesView to;
  bool has_pages = false;  ///< if false, the pages of large registers are left out
  std::uint64_t known_hash = 0;
};

struct SnapshotScanReply {
  std::vector<ReplicaScanEntry> entries = {};
  bool truncated = false;
  Generation generation;
  Generation purged;
  bool is_known = false;
};

}  // namespace coterie::wire
