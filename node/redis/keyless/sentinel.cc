#include "node/redis/keyless/sentinel.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/redis_limits.h"
#include "node/common/copy_health.h"
#include "node/redis/commands/subcommands.h"
#include "node/redis/keyless/facts.h"

namespace coterie::redis {
namespace {

constexpr BytesView switch_channel = "+switch-master";

using InstanceFields = std::initializer_list<std::pair<BytesView, Bytes>>;

void write_instance(Reply& reply, BytesView name, const Address& address, InstanceFields further) {
  const InstanceFields first = {
      {"name", Bytes(name)}, {"ip", address.host}, {"port", std::to_string(address.port)}};
  reply.map(first.size() + further.size());
  for (const InstanceFields& fields : {first, further}) {
    for (const auto& [field, value] : fields) {
      reply.bulk(field);
      reply.bulk(value);
    }
  }
}

/// Clients often have a password only for the master. They then learn no other node's address.
bool may_see_others(const Context& context, const Caller& caller) {
  return context.accounts == nullptr || caller.account != nullptr;
}

}  // namespace

Sentinel::Sentinel(Context& context, Channels& channels)
    : context_(context),
      channels_(channels),
      alarm_(context.clock, context.timers, [this] { look_at_neighbours(); }) {
  alarm_.set(context.clock.now() + limits::redis_failover_look);
}

bool Sentinel::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if (command.name != "sentinel") return false;
  const auto chosen = choose_subcommand(command, words,
                                        {{"get-master-addr-by-name", 3},
                                         {"master", 3},
                                         {"masters", 2},
                                         {"sentinels", 3},
                                         {"replicas", 3},
                                         {"slaves", 3},
                                         {"ckquorum", 3},
                                         {"myid", 2}});
  Reply reply(caller.version);
  chosen ? answer(*chosen, words, caller, reply) : reply.append(chosen.error());
  done(reply.take());
  return true;
}

void Sentinel::answer(BytesView subcommand, Words words, const Caller& caller, Reply& reply) {
  const bool sees_others = may_see_others(context_, caller);
  if (subcommand == "myid") return reply.bulk(cluster_name_of(context_.self));
  if (subcommand == "masters") {
    const auto names = master_names();
    reply.array(names.size());
    for (const Bytes& name : names) describe_master(name, caller, reply);
    return;
  }
  if (subcommand == "ckquorum") {
    const Standing standing = context_.standing();
    const Bytes text(text_of(standing));
    return standing == Standing::serving ? reply.status("OK " + text)
                                         : reply.error("NOQUORUM " + text);
  }
  if (sees_others) remember(words[2]);
  if (subcommand == "master") return describe_master(words[2], caller, reply);
  if (subcommand == "get-master-addr-by-name") {
    const auto address = master(sees_others);
    if (!address) return reply.null_array();
    reply.array(2);
    reply.bulk(address->host);
    return reply.bulk(std::to_string(address->port));
  }
  // There are no replicas, because clients would check that their ROLE is `slave`.
  if (subcommand != "sentinels" || !sees_others) return reply.array(0);
  const auto others = neighbours();
  reply.array(others.size());
  for (const auto& [node, address] : others) {
    const Bytes id = cluster_name_of(node);
    write_instance(reply, id, address, {{"runid", id}, {"flags", "sentinel"}});
  }
}

void Sentinel::describe_master(BytesView name, const Caller& caller, Reply& reply) const {
  const auto address = master(may_see_others(context_, caller));
  const std::size_t members = context_.view().epoch->members().size();
  write_instance(reply, name, address.value_or(announced(context_.config).redis),
                 {{"flags", address ? "master" : "s_down,o_down,master"},
                  {"role-reported", "master"},
                  {"num-slaves", "0"},
                  {"num-other-sentinels", std::to_string(members - 1)},
                  {"quorum", std::to_string(members / 2 + 1)}});
}

std::set<Bytes> Sentinel::master_names() const {
  const auto& stated = context_.config.redis.master_names;
  std::set<Bytes> out(stated.begin(), stated.end());
  out.insert(context_.config.cluster.name);
  return out;
}

void Sentinel::remember(BytesView name) {
  // A space would shift the fields of the message `+switch-master`.
  if (name.size() > limits::redis_name_bytes || name.contains(' ')) return;
  std::erase(asked_names_, name);
  asked_names_.emplace_back(name);
  if (asked_names_.size() > limits::redis_master_names) asked_names_.pop_front();
}

std::map<NodeId, Address> Sentinel::neighbours() const {
  const RingView& view = context_.view();
  const Member* self = view.epoch->member(context_.self);
  std::map<NodeId, Address> out;
  for (const PeerView& peer : view.peers) {
    const Member* member = view.epoch->member(peer.node);
    if (self == nullptr || member == nullptr || member == self || member->site != self->site)
      continue;
    const bool has_gone = peer.liveness == wire::Liveness::dead ||
                          peer.liveness == wire::Liveness::left ||
                          context_.requests.is_lost(peer.node);
    if (!has_gone && peer.meta.redis.port != 0) out[peer.node] = peer.meta.redis;
  }
  return out;
}

std::optional<Address> Sentinel::master(bool may_name_others) const {
  const Standing standing = context_.standing();
  if (standing == Standing::serving) return announced(context_.config).redis;
  const bool hands_over = standing == Standing::stopping || standing == Standing::bad_disk;
  if (!hands_over || !may_name_others) return std::nullopt;
  for (const auto& [node, address] : neighbours()) {
    const MemberMeta& meta = context_.view().peer(node)->meta;
    if (meta.unsure != all_partitions && !has_bad_disk(meta)) return address;
  }
  return std::nullopt;
}

void Sentinel::look_at_neighbours() {
  alarm_.set(context_.clock.now() + limits::redis_failover_look);
  if (!channels_.has_subscriber(switch_channel)) return neighbours_.clear();
  const auto spelled = [](const Address& at) {
    return ' ' + at.host + ' ' + std::to_string(at.port);
  };
  for (const auto& [node, address] : std::exchange(neighbours_, neighbours())) {
    const auto next = neighbours_.contains(node) ? std::nullopt : master(false);
    if (!next) continue;
    auto names = master_names();
    names.insert(asked_names_.begin(), asked_names_.end());
    for (const Bytes& name : names)
      channels_.deliver(switch_channel, name + spelled(address) + spelled(*next));
  }
}

}  // namespace coterie::redis
