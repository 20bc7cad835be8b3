#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages.h"
#include "ring/epoch.h"

namespace coterie::client {

/// One shard of one node. The client has a separate connection to each shard.
struct Target {
  NodeId node;
  ShardIndex shard;

  auto operator<=>(const Target&) const = default;
};

/// The ring and the states of its nodes, as one node reported them.
struct Ring {
  struct Node {
    NodeId id;
    wire::Liveness liveness = wire::Liveness::dead;
    std::uint16_t shards = 0;
    /// The address of the node's client door, or nullopt if it is not known.
    std::optional<Address> address;
    /// The address of the node's Redis port, or nullopt if it has none.
    std::optional<Address> redis_address = {};
    /// True if the node answers other nodes late, so that other owners are quicker.
    bool is_slow = false;
    std::uint64_t features = 0;  ///< see wire::RingMember

    /// Returns the connection target for `partition`: the shard of this node that holds it. Returns
    /// nullopt if the client cannot connect to the node yet.
    [[nodiscard]] std::optional<Target> target(PartitionId partition) const;
  };

  std::shared_ptr<const Epoch> epoch;
  std::vector<Node> nodes;  // sorted by node id
  std::string told_by;      // address of the node that sent this ring
  std::vector<wire::RedisDatabase> redis_databases = {};
  WallTime clock = {};  ///< the node's time when it answered; zero if a node runs an older release
  Instant received = {};

  [[nodiscard]] const Node* node(NodeId id) const;
};

/// Reads a ring reply. If it has no newer epoch, the one in `before` is kept. Errors:
/// - corrupt: the epoch is damaged, or neither the reply nor `before` has one
/// - unsupported_version: the epoch has a newer format
/// - refused: the epoch belongs to a different cluster from the one in `before`
[[nodiscard]] Result<Ring> read_ring(const wire::RingReply& reply, const Ring& before);

}  // namespace coterie::client
