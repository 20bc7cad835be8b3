#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages_changes.h"
#include "ring/epoch.h"

namespace coterie {

/// The number of requests that a node has coordinated for one partition.
struct RequestCounts {
  PartitionId partition;
  /// Requests that go to the first owner: those to linearizable buckets, and forwarded ones.
  std::uint64_t led = 0;
  std::uint64_t free = 0;    ///< requests for which the client has chosen the owner
  std::uint64_t writes = 0;  ///< the requests of both kinds that store something at all owners
};

/// How much data a node holds and how much space it has left. Only the node itself knows this.
struct NodeSizes {
  std::uint64_t free_bytes = 0;
  std::uint64_t data_bytes = 0;
  /// The measured rate at which this node receives partitions; 0 if unknown.
  std::uint64_t stream_bytes_a_second = 0;
  /// The partitions that the node holds, in ascending order. Empty if the node was asked only for
  /// totals.
  std::vector<std::uint32_t> partitions;
  /// The disk space of the living records of each partition in `partitions`.
  std::vector<std::uint64_t> partition_bytes;
  /// The requests that the node has coordinated since its shards started. Partitions without any
  /// are left out. Empty if the node was asked only for totals. Other nodes get only rates.
  std::vector<RequestCounts> request_counts = {};
  /// If a disk has failed or hangs: the hints with records that the other shards keep.
  std::uint64_t kept_writes = 0;
};

/// A node's description of itself, such as its cluster, epoch and zone. Unlike the message
/// wire::NodeFactsReply, this struct owns its strings.
struct NodeFacts {
  NodeId node;
  wire::NodeStanding standing = wire::NodeStanding::waiting;
  std::string cluster_name;
  ClusterId cluster;
  EpochNumber epoch;
  std::string gossip_address;
  std::string zone;
  std::uint32_t weight = 1;
  std::uint16_t shards = 0;
  std::string build;
  /// The feature bits from the node's hello (base/wire/feature_bits.h).
  std::uint64_t features = 0;
  NodeSizes sizes;
  Bytes settings = {};  ///< the encoded SharedSettings; empty from older builds
  std::string site = {};
  bool is_witness = false;
  bool is_spare = false;
  /// The remaining fields are for the autopilot (see wire::NodeFactsReply).
  std::vector<wire::PartitionRequests> requests = {};
  std::vector<wire::NodeAbsence> absences = {};
  bool has_staged = false;
  std::vector<NodeId> staged_nodes = {};
};

[[nodiscard]] NodeFacts facts_of(wire::NodeFactsReply reply, std::uint64_t features);
/// Converts `facts` to a reply message, which points into `facts`.
[[nodiscard]] wire::NodeFactsReply reply_of(const NodeFacts& facts);

/// The settings that an operator has given for a node that is to join the cluster.
struct Newcomer {
  Address address;  ///< the gossip door at which the new node was contacted
  std::optional<std::uint32_t> weight;
  std::optional<std::string> zone;
  bool replaces = false;  ///< the node replaces another member, perhaps one that has lost its disk
};

/// Returns the member entry that a joining node would get in the epoch. Does not repeat the checks
/// of plan::stage. If the node cannot join, returns a `refused` error that tells the operator what
/// to do.
[[nodiscard]] Result<Member> member_of(const NodeFacts& facts, const Newcomer& wanted,
                                       const Epoch& epoch, const std::string& cluster_name);

}  // namespace coterie
