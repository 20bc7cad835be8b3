// The CLUSTER command, which describes the ring in the terms that Redis Cluster clients understand.
//
// These clients send SCAN, KEYS and DBSIZE to every master, and a node cannot tell them from the
// clients that ask only one node. So the node that is asked appears as the only master, and the
// others as its replicas. With redis.route_to_owners, every node is a master without replicas.

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/keyless/facts.h"
#include "ring/token.h"

namespace coterie::redis {
namespace {

constexpr std::uint32_t cluster_slots = 16384;

struct SlotRange {
  std::uint32_t first = 0;
  std::uint32_t last = 0;
  NodeId master;
};

struct SlotMap {
  std::map<NodeId, Address> nodes;  // the live members that serve Redis
  std::vector<SlotRange> ranges;
  std::optional<NodeId> only_master;

  [[nodiscard]] bool is_master(NodeId node) const { return only_master.value_or(node) == node; }
  [[nodiscard]] std::size_t masters() const { return only_master ? 1 : nodes.size(); }
  /// Returns `master`, followed by its replicas.
  [[nodiscard]] std::vector<NodeId> group_of(NodeId master) const {
    std::vector out{master};
    for (const auto& [node, address] : nodes) {
      if (!is_master(node)) out.push_back(node);
    }
    return out;
  }
  [[nodiscard]] std::vector<SlotRange> ranges_of(NodeId node) const {
    auto out = ranges;
    std::erase_if(out, [node](const SlotRange& range) { return range.master != node; });
    return out;
  }
};

/// Assigns a master to each Redis Cluster hash slot. With redis.route_to_owners, it is the slot's
/// first live owner, because that node coordinates its writes. If no owner accepts Redis clients,
/// another node is chosen and forwards the commands.
SlotMap map_slots(const Context& context, const Caller& caller) {
  const Epoch& epoch = *context.view().epoch;
  SlotMap out;
  out.nodes[context.self] = caller.to;
  // StackExchange.Redis takes each node of the map for a master, and uses them in turn for one key.
  // Its commands would then lose their order.
  const bool shows_others = !caller.library.starts_with("SE.Redis");
  for (const PeerView& peer : context.view().peers) {
    if (peer.liveness != wire::Liveness::alive || peer.meta.redis.port == 0) continue;
    if (shows_others && epoch.member(peer.node) != nullptr) out.nodes[peer.node] = peer.meta.redis;
  }
  if (!shows_others || !context.config.redis.route_to_owners) {
    out.only_master = context.self;
    out.ranges.push_back({.first = 0, .last = cluster_slots - 1, .master = context.self});
    return out;
  }
  const std::uint32_t width = cluster_slots / epoch.partitions();
  const Member* self = epoch.member(context.self);
  for (std::uint32_t partition = 0; partition < epoch.partitions(); ++partition) {
    const auto owners = epoch.readers(PartitionId{partition});
    const auto is_live = [&](NodeId node) { return out.nodes.contains(node); };
    // A client stays in the site of the node that it has asked.
    auto live = std::ranges::find_if(owners, [&](NodeId node) {
      return is_live(node) && self != nullptr && epoch.member(node)->site == self->site;
    });
    if (live == owners.end()) live = std::ranges::find_if(owners, is_live);
    const NodeId master = live != owners.end() ? *live : out.nodes.begin()->first;
    if (out.ranges.empty() || out.ranges.back().master != master) {
      out.ranges.push_back({.first = partition * width, .master = master});
    }
    out.ranges.back().last = (partition + 1) * width - 1;
  }
  return out;
}

void write_slots(const SlotMap& slots, Reply& reply) {
  reply.array(slots.ranges.size());
  for (const SlotRange& range : slots.ranges) {
    const std::vector<NodeId> group = slots.group_of(range.master);
    reply.array(2 + group.size());
    reply.integer(range.first);
    reply.integer(range.last);
    for (const NodeId node : group) {
      reply.array(4);
      reply.bulk(slots.nodes.at(node).host);
      reply.integer(slots.nodes.at(node).port);
      reply.bulk(cluster_name_of(node));
      reply.map(0);
    }
  }
}

void write_shards(const SlotMap& slots, Reply& reply) {
  const auto field = [&reply](BytesView name) -> Reply& {
    reply.bulk(name);
    return reply;
  };
  reply.array(slots.masters());
  for (const auto& [master, unused] : slots.nodes) {
    if (!slots.is_master(master)) continue;
    const auto ranges = slots.ranges_of(master);
    reply.map(2);
    field("slots").array(2 * ranges.size());
    for (const SlotRange& range : ranges) {
      reply.integer(range.first);
      reply.integer(range.last);
    }
    const std::vector<NodeId> group = slots.group_of(master);
    field("nodes").array(group.size());
    for (const NodeId node : group) {
      const Address& address = slots.nodes.at(node);
      reply.map(7);
      field("id").bulk(cluster_name_of(node));
      field("port").integer(address.port);
      field("ip").bulk(address.host);
      field("endpoint").bulk(address.host);
      field("role").bulk(node == master ? "master" : "replica");
      field("replication-offset").integer(0);
      field("health").bulk("online");
    }
  }
}

/// Returns further rows of CLUSTER NODES, in which each replica serves all slots, too.
///
/// `redis-cli --cluster check` needs the same slots from all nodes, and `redis-benchmark --cluster`
/// needs several nodes with slots. Some libraries send the same bytes as these tools, and scan each
/// master. So these rows name no master, and have the flag `noaddr`, which makes libraries skip
/// them. They come first, for libraries that keep the last row of each address.
Bytes rows_for_tools(const SlotMap& slots, const Bytes& epoch) {
  Bytes text;
  for (const auto& [node, address] : slots.nodes) {
    if (slots.is_master(node)) continue;
    text += cluster_name_of(node) + " " + address.host + ":" + std::to_string(address.port);
    text += "@0 noaddr - 0 0 " + epoch + " connected 0-" + std::to_string(cluster_slots - 1) + "\n";
  }
  return text;
}

Bytes nodes_text(const SlotMap& slots, NodeId self, const Bytes& epoch) {
  Bytes text;
  for (const auto& [node, address] : slots.nodes) {
    text += cluster_name_of(node) + " " + address.host + ":" + std::to_string(address.port);
    text += node == self ? "@0 myself," : "@0 ";
    text += slots.is_master(node) ? "master -" : "slave " + cluster_name_of(self);
    text += " 0 0 " + epoch + " connected";
    for (const SlotRange& range : slots.ranges_of(node)) {
      text += " " + std::to_string(range.first) + "-" + std::to_string(range.last);
    }
    text += '\n';
  }
  return text;
}

}  // namespace

void describe_cluster(const Command& command, Words words, const Context& context,
                      const Caller& caller, Reply& reply) {
  const auto chosen = choose_subcommand(
      command, words,
      {{"slots", 2}, {"shards", 2}, {"nodes", 2}, {"keyslot", 3}, {"info", 2}, {"myid", 2}});
  if (!chosen) return reply.append(chosen.error());
  if (*chosen == "keyslot") return reply.integer(slot_of(words[2]));
  if (*chosen == "myid") return reply.bulk(cluster_name_of(context.self));
  const bool is_cut_off = context.standing() == Standing::cut_off;
  // With this node's map, a client would stay here.
  if (is_cut_off && *chosen != "info")
    return reply.error("CLUSTERDOWN " + Bytes(text_of(Standing::cut_off)));
  const SlotMap slots = map_slots(context, caller);
  if (*chosen == "slots") return write_slots(slots, reply);
  if (*chosen == "shards") return write_shards(slots, reply);
  const Bytes epoch = std::to_string(context.view().epoch->number().number);
  if (*chosen == "nodes") {
    const bool may_be_tool = !caller.has_greeted && words[1] == "NODES";
    return reply.bulk((may_be_tool ? rows_for_tools(slots, epoch) : Bytes()) +
                      nodes_text(slots, context.self, epoch));
  }
  const auto line = [](BytesView name, const Bytes& value) {
    return "cluster_" + Bytes(name) + ":" + value + "\r\n";
  };
  reply.bulk(line("state", is_cut_off || context.standing() == Standing::starting ? "fail" : "ok") +
             line("slots_assigned", std::to_string(cluster_slots)) +
             line("known_nodes", std::to_string(context.view().epoch->members().size())) +
             line("size", std::to_string(slots.masters())) + line("current_epoch", epoch) +
             line("my_epoch", epoch));
}

}  // namespace coterie::redis
