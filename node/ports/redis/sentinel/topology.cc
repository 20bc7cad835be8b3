#include "node/ports/redis/sentinel/topology.h"

#include <algorithm>
#include <string>

#include "node/common/copy_health.h"
#include "node/ports/redis/keyless/facts.h"

namespace coterie::redis {
namespace {

Bytes host_and_port(const Address& address) {
  return address.host + ' ' + std::to_string(address.port);
}

/// Collects the events for one change.
struct EventWriter {
  const Topology& topology;
  const EventReaders& readers;
  Bytes name = Bytes(readers.master_name);
  std::vector<SentinelEvent> events = {};

  void about_master(BytesView channel, const Address& master, const Bytes& rest = {}) {
    events.push_back({channel, "master " + name + ' ' + host_and_port(master) + rest});
  }
  void switch_master(const Address& old) {
    events.push_back({"+switch-master",
                      name + ' ' + host_and_port(old) + ' ' + host_and_port(*topology.master)});
  }
  void fail_over(const Address& old) {
    const Bytes quorum = std::to_string(topology.quorum());
    about_master("+sdown", old);
    about_master("+odown", old, " #quorum " + quorum + '/' + quorum);
    switch_master(old);
  }
  void about_neighbour(bool is_up, NodeId node, const RedisPorts& ports) {
    const Bytes master = " @ " + name + ' ' + host_and_port(*topology.master);
    const Address& replica = ports.for_reads();
    if (readers.port != PortKind::sentinel) {
      events.push_back({is_up ? "+slave" : "+sdown",
                        "slave " + replica.text() + ' ' + host_and_port(replica) + master});
    }
    const Address& sentinel = readers.port == PortKind::sentinel ? ports.sentinel : ports.data;
    if (sentinel.port == 0) return;
    events.push_back({is_up ? "+sentinel" : "+sdown", "sentinel " + cluster_name_of(node) + ' ' +
                                                          host_and_port(sentinel) + master});
  }
};

}  // namespace

Topology Topology::of(const Context& context) {
  const RingView& view = context.view();
  const Announced told = announced(context.config);
  Topology out{.self = context.self,
               .own = {told.redis, told.sentinel, told.replica},
               .members = view.epoch->members().size()};
  const Member* self = view.epoch->member(context.self);
  const Standing standing = context.standing();
  const bool hands_over = standing == Standing::stopping || standing == Standing::bad_disk;
  if (standing == Standing::serving) out.master = told.redis;
  for (const PeerView& peer : view.peers) {
    const Member* member = view.epoch->member(peer.node);
    if (self == nullptr || member == nullptr || member == self || member->site != self->site)
      continue;
    const bool has_gone = peer.liveness == wire::Liveness::dead ||
                          peer.liveness == wire::Liveness::left ||
                          context.requests.is_lost(peer.node);
    const MemberMeta& meta = peer.meta;
    // Skip a neighbour that reports that it cannot reach this node. It may lack a quorum, although
    // this node reaches it.
    const bool is_apart = std::ranges::count(meta.unreached, context.self, &Unreached::node) > 0;
    if (has_gone || is_apart || meta.redis.port == 0 || has_bad_disk(meta)) continue;
    out.neighbours[peer.node] = {meta.redis, meta.sentinel, meta.replica};
    if (hands_over && !out.master && meta.unsure != all_partitions) out.master = meta.redis;
  }
  return out;
}

Topology Topology::as_seen(PortKind at, bool is_stranger) const {
  Topology out = *this;
  out.port = at;
  if (is_stranger) out.neighbours.clear();
  if (is_stranger && master != own.data) out.master.reset();
  return out;
}

std::map<NodeId, RedisPorts> Topology::replicas() const {
  auto out = neighbours;
  if (port == PortKind::sentinel) out.clear();
  if (out.empty() && master == own.data) out[self] = own;
  // Some libraries give up at a replica that calls itself a master.
  const auto has_no_port = [](const auto& each) { return each.second.replica.port == 0; };
  if (!std::ranges::all_of(out, has_no_port)) std::erase_if(out, has_no_port);
  return out;
}

std::vector<SentinelEvent> events_between(const Topology& before, const Topology& after,
                                          const EventReaders& readers) {
  const Topology old = before.as_seen(readers.port, readers.are_strangers);
  const Topology next = after.as_seen(readers.port, readers.are_strangers);
  EventWriter writer{next, readers};
  if (!next.master) {
    if (old.master) writer.about_master("+sdown", *old.master);
    return writer.events;
  }
  if (!old.master) writer.about_master("-sdown", *next.master);
  if (old.master && old.master != next.master) writer.fail_over(*old.master);
  for (const auto& [node, ports] : before.neighbours) {
    const auto found = after.neighbours.find(node);
    if (found != after.neighbours.end() && found->second.data == ports.data) continue;
    // That node was the master of its own clients, which may still wait for it.
    if (readers.are_strangers) {
      writer.switch_master(*next.master);
      break;
    }
    if (old.master != ports.data) writer.fail_over(ports.data);
    writer.about_neighbour(false, node, ports);
  }
  for (const auto& [node, ports] : next.neighbours) {
    const auto found = old.neighbours.find(node);
    if (found == old.neighbours.end() || found->second != ports) {
      writer.about_neighbour(true, node, ports);
    }
  }
  return writer.events;
}

}  // namespace coterie::redis
