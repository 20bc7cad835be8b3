#pragma once

#include <array>
#include <map>
#include <optional>
#include <vector>

#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// The Redis addresses of one node. An address that the node lacks has the port 0.
struct RedisPorts {
  Address data;
  Address sentinel;
  Address replica;

  [[nodiscard]] const Address& for_reads() const { return replica.port != 0 ? replica : data; }
  bool operator==(const RedisPorts&) const = default;
};

/// What one node tells its clients of Sentinel about the cluster.
struct Topology {
  NodeId self = {};
  RedisPorts own;
  /// A node that can serve names itself, because the client is known to reach it. A node that stops
  /// or has a bad disk names a neighbour. A node without a quorum names no master.
  std::optional<Address> master = {};
  /// The other members of this node's site that can serve.
  std::map<NodeId, RedisPorts> neighbours = {};
  std::size_t members = 0;
  PortKind port = PortKind::data;  ///< where the client has connected

  [[nodiscard]] static Topology of(const Context& context);
  /// Returns a copy for one client. A stranger, which has not logged in, gets no address of another
  /// node.
  [[nodiscard]] Topology as_seen(PortKind at, bool is_stranger) const;
  /// Returns the nodes to read from. A node that knows no other one names itself. So does the
  /// Sentinel port, because StackExchange.Redis takes the Redis port of each replica for a
  /// further master.
  [[nodiscard]] std::map<NodeId, RedisPorts> replicas() const;
  [[nodiscard]] std::size_t quorum() const { return members / 2 + 1; }
  bool operator==(const Topology&) const = default;
};

struct SentinelEvent {
  BytesView channel;
  Bytes message;
};

/// The channels on which events_between() reports.
inline constexpr auto event_channels = std::to_array<BytesView>(
    {"+switch-master", "+sdown", "-sdown", "+odown", "+slave", "+sentinel"});

/// The clients to which an event goes.
struct EventReaders {
  BytesView master_name;
  bool are_strangers = false;
  PortKind port = PortKind::data;
};

/// Returns the events that make clients follow a change, in the forms of Redis Sentinel.
[[nodiscard]] std::vector<SentinelEvent> events_between(const Topology& before,
                                                        const Topology& after,
                                                        const EventReaders& readers);

}  // namespace coterie::redis
