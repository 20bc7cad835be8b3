#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/wire/messages.h"

/// Messages for changes of owners. Streams use the peer door. Queries that check whether a change
/// can enter its next stage use the gossip door. Decoded messages point into their frame (see
/// messages.h).
namespace coterie::wire {

/// Sent by a new owner to ask an earlier owner for all records of a partition, starting at a given
/// key. The configuration in `scope` is the one that opened the change of owners.
struct StreamOpen {
  ReplicaScope scope;
  NodeId receiver;  // the new owner; not zero
  // The id of this stream: a random number, not 0, that the new owner chooses. A new id ends that
  // owner's earlier stream of the partition.
  std::uint64_t session = 0;
  BytesView from;  // the stored key to begin at; empty means the first one
};

struct StreamOpenReply {
  Generation generation;  // the generation of the source's copy
  Generation purged;      // generation of the last purge that this copy applied
  std::uint64_t records = 0;
};

/// Asks for the next records of an open stream, beginning at a key.
struct StreamBatch {
  ReplicaScope scope;
  NodeId receiver;
  std::uint64_t session = 0;
  BytesView from;
};

struct StreamBatchReply {
  std::vector<ReplicaScanEntry> entries;  // the stream's next records, in key order
  /// The key at which the next request must begin. Empty if no more records follow.
  BytesView reach;
  Generation generation;  // the copy's generation when the records were read
  Generation purged;
};

/// Asks a node for its durable progress on each partition in a change of owners.
struct ChangeEvidence {
  std::uint64_t change = 0;  // the change's id; not 0
};

struct PartitionEvidence {
  PartitionId partition;
  ConfigurationNumber fenced;
  /// The old owners whose records this node has copied completely. "Completely" means all records
  /// that the old owner held when it set its fence for the configuration `covered_at`.
  std::vector<NodeId> covered;
  /// Says which change of owners `covered` refers to: the number of the configuration that opened
  /// the change. 0 if there is no such change.
  ConfigurationNumber covered_at;
};

struct ChangeEvidenceReply {
  std::uint64_t change = 0;
  std::vector<PartitionEvidence> partitions;  // the node's progress, sorted by partition
  /// True if the replying node leaves the cluster in this change, and has no hints with records
  /// left to hand off. The node then accepts no new hints.
  bool holds_nothing_for_others = false;
};

/// Asks a current or future member for its identity and what data it holds.
struct NodeFacts {
  bool with_partitions = false;
  // Asks for the node's activity report instead of the sizes of its data.
  bool with_activity = false;
  // Asks for the names of all nodes instead of the sizes of the data.
  bool with_names = false;
  // The requests in the reply shall be those that have lasted, and not those of the last moments.
  bool with_lasting_load = false;
};

/// The work that a node has coordinated for one partition, in requests per minute.
struct PartitionRequests {
  PartitionId partition;
  std::uint64_t led = 0;     // falls to the first owner alone
  std::uint64_t shared = 0;  // falls to each owner
};

/// The replying node misses a member, or did so a short time ago.
struct NodeAbsence {
  NodeId node;
  std::uint64_t incarnation = 0;  // the member's last one that the node has heard of
  bool is_stopped = false;        // the member said goodbye
  std::uint32_t lasted_s = 0;
  bool is_over = false;
  std::uint32_t back_for_s = 0;
};

/// The relation of a node to a cluster.
enum class NodeStanding : std::uint8_t {
  waiting = 1,  ///< the node has no data and no cluster, and is waiting to join one
  forming = 2,  ///< the node has no data and no cluster, and is configured to form a cluster
  damaged = 3,  ///< the node holds data, but no epoch that says where the data belongs
  member = 4,
  former = 5,  ///< the node was a member, but is not one in the newest epoch that it knows
};

struct NodeFactsReply {
  NodeId node;  // the id of the node that replies; never zero
  NodeStanding standing = NodeStanding::waiting;
  BytesView cluster_name;  // the cluster name in the node's configuration file
  ClusterId cluster;       // the id of the node's cluster; zero if it belongs to none
  EpochNumber epoch;       // the newest epoch that the node knows; 0 if none
  BytesView gossip_address;
  BytesView zone;  // `zone` and `weight` come from the node's configuration file
  std::uint32_t weight = 1;
  std::uint16_t shards = 0;
  BytesView build;
  std::uint64_t free_bytes = 0;             // the node's free disk space
  std::uint64_t data_bytes = 0;             // the total size of the node's data
  std::uint64_t stream_bytes_a_second = 0;  // measured speed of streams to the node; 0 if unknown
  // The partitions that the node holds, sorted. Only sent if asked for.
  std::vector<std::uint32_t> partitions;
  std::vector<std::uint64_t> partition_bytes;  // the data size of each entry of `partitions`
  BytesView activity =
      {};  // the activity report as JSON (docs/reference/metrics.md); empty from older nodes
  BytesView settings = {};  // see node/common/shared_settings.h; empty from older nodes
  // The node's name, or all names that it knows, as in the file `names`. Empty from older nodes.
  BytesView names = {};
  BytesView site = {};  // `site` and `is_witness` come from the node's configuration file
  bool is_witness = false;
  bool is_spare = false;  // from the node's configuration file
  // The remaining fields are for the autopilot. Only sent together with `partitions`.
  std::vector<PartitionRequests> requests = {};
  std::vector<NodeAbsence> absences = {};
  bool has_staged = false;                // an operator has staged changes at this node
  std::vector<NodeId> staged_nodes = {};  // the nodes that those changes name
  // If a disk has failed or hangs: the hints with records that the node's other shards keep.
  std::uint64_t kept_writes = 0;
};

}  // namespace coterie::wire
