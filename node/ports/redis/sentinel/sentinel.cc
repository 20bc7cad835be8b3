#include "node/ports/redis/sentinel/sentinel.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "base/wire/stretched.h"
#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/formats/sentinel_channels.h"
#include "node/ports/redis/keyless/facts.h"

namespace coterie::redis {
namespace {

/// A name that is asked for again is shared again after this time, for nodes that have restarted.
constexpr std::chrono::milliseconds name_refresh = std::chrono::seconds(10);

/// How long the nodes expect ioredis at a replica after it has asked for one, and how often a shard
/// tells them so.
constexpr auto replica_wish_time = std::chrono::seconds(30);
constexpr auto replica_wish_refresh = std::chrono::seconds(1);
constexpr BytesView replica_wish_word = "replica";

using InstanceFields = std::vector<std::pair<BytesView, Bytes>>;

/// Keep the order of Redis Sentinel, because some libraries find a field by its position. There are
/// no links to measure, so all times are 0.
InstanceFields instance_fields(BytesView name, const Address& address, NodeId node,
                               BytesView flags) {
  return {{"name", Bytes(name)},
          {"ip", address.host},
          {"port", std::to_string(address.port)},
          {"runid", cluster_name_of(node)},
          {"flags", Bytes(flags)},
          {"link-pending-commands", "0"},
          {"link-refcount", "1"},
          {"last-ping-sent", "0"},
          {"last-ok-ping-reply", "0"},
          {"last-ping-reply", "0"},
          {"down-after-milliseconds", "2000"}};
}

void write_instance(Reply& reply, const InstanceFields& first, const InstanceFields& further) {
  reply.map(first.size() + further.size());
  for (const InstanceFields* fields : {&first, &further}) {
    for (const auto& [field, value] : *fields) {
      reply.bulk(field);
      reply.bulk(value);
    }
  }
}

void write_master(Reply& reply, BytesView name, const Topology& topology) {
  const auto is_master = [&](const auto& each) { return each.second.data == topology.master; };
  const auto other = std::ranges::find_if(topology.neighbours, is_master);
  write_instance(reply,
                 instance_fields(name, topology.master.value_or(topology.own.data),
                                 other == topology.neighbours.end() ? topology.self : other->first,
                                 topology.master ? "master" : "s_down,o_down,master"),
                 {{"info-refresh", "0"},
                  {"role-reported", "master"},
                  {"role-reported-time", "0"},
                  {"config-epoch", "0"},
                  {"num-slaves", std::to_string(topology.replicas().size())},
                  {"num-other-sentinels", std::to_string(topology.members - 1)},
                  {"quorum", std::to_string(topology.quorum())},
                  {"failover-timeout", "0"},
                  {"parallel-syncs", "1"}});
}

/// Predis asks with SLAVES, reads from any replica that it gets, and fails if ROLE does not say
/// `slave`. So that answer marks a Redis port as unlinked, and Predis reads from the master. Its
/// version 1 takes the fifth field for the flags; later ones read `master-link-status`.
void write_replicas(Reply& reply, const Topology& topology, bool is_old_spelling) {
  const auto replicas = topology.replicas();
  reply.array(replicas.size());
  for (const auto& [node, ports] : replicas) {
    const bool is_unlinked = is_old_spelling && ports.replica.port == 0;
    auto fields = instance_fields(ports.for_reads().text(), ports.for_reads(), node, "slave");
    if (is_unlinked) fields.insert(fields.begin() + 4, {"master-link", "disconnected"});
    write_instance(reply, fields,
                   {{"info-refresh", "0"},
                    {"role-reported", "slave"},
                    {"role-reported-time", "0"},
                    {"master-link-down-time", "0"},
                    {"master-link-status", is_unlinked ? "err" : "ok"},
                    {"master-host", topology.master->host},
                    {"master-port", std::to_string(topology.master->port)},
                    {"slave-priority", "100"},
                    {"slave-repl-offset", "0"},
                    {"replica-announced", "1"}});
  }
}

void write_sentinels(Reply& reply, const Topology& topology) {
  const auto address =
      topology.port == PortKind::sentinel ? &RedisPorts::sentinel : &RedisPorts::data;
  auto others = topology.neighbours;
  std::erase_if(others, [address](const auto& each) { return (each.second.*address).port == 0; });
  reply.array(others.size());
  for (const auto& [node, ports] : others) {
    write_instance(
        reply, instance_fields(cluster_name_of(node), ports.*address, node, "sentinel"),
        {{"last-hello-message", "0"}, {"voted-leader", "?"}, {"voted-leader-epoch", "0"}});
  }
}

}  // namespace

Sentinel::Sentinel(Context& context, Channels& channels, std::shared_ptr<Broadcasts> broadcasts)
    : context_(context),
      broadcasts_(std::move(broadcasts)),
      data_port_(channels),
      sentinel_port_(context),
      strangers_(context),
      share_alarm_(context.clock, context.timers, [this] { share_names(); }),
      announcer_(context.clock, context.timers, announcer_parts()) {
  broadcasts_->listen([this](const auto& message, Broadcasts::Counts&) { hear(message); });
}

bool Sentinel::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if (command.has_any(pubsub)) return subscribe(command, words, caller, done);
  if (command.name != "sentinel" && caller.port != PortKind::sentinel) return false;
  Reply reply(caller.version);
  if (command.name == "info") {
    write_info(words, caller, reply);
  } else if (command.name == "role") {
    const auto names = master_names();
    reply.array(2);
    reply.bulk("sentinel");
    reply.array(names.size());
    for (const Bytes& name : names) reply.bulk(name);
  } else if (command.name == "sentinel") {
    caller.uses_sentinel = true;
    const auto chosen = choose_subcommand(command, words,
                                          {{"get-master-addr-by-name", 3},
                                           {"master", 3},
                                           {"masters", 2},
                                           {"sentinels", 3},
                                           {"replicas", 3},
                                           {"slaves", 3},
                                           {"ckquorum", 3},
                                           {"myid", 2}});
    chosen ? answer(*chosen, words, caller, reply) : reply.append(chosen.error());
  } else {
    return false;
  }
  done(reply.take());
  return true;
}

void Sentinel::forget(Caller& caller) {
  sentinel_port_.forget(caller);
  strangers_.forget(caller);
}

bool Sentinel::is_stranger(const Caller& caller) const {
  return context_.accounts != nullptr && caller.account == nullptr;
}

Topology Sentinel::topology_for(const Caller& caller) const {
  return Topology::of(context_).as_seen(caller.port, is_stranger(caller));
}

std::set<Bytes> Sentinel::master_names() const {
  const auto& stated = context_.config.redis.master_names;
  std::set<Bytes> out(stated.begin(), stated.end());
  out.insert(context_.config.cluster.name);
  return out;
}

/// Returns false if the command is for the ordinary channels.
bool Sentinel::subscribe(const Command& command, Words words, Caller& caller, Done& done) {
  if (!command.name.ends_with("subscribe")) return false;
  const bool was_stranger = strangers_.has_subscriptions(caller);
  if (!was_stranger && !is_stranger(caller)) {
    return caller.port == PortKind::sentinel &&
           sentinel_port_.execute(command, words, caller, done);
  }
  const bool adds = !command.name.ends_with("unsubscribe");
  const auto is_long = [](BytesView name) { return name.size() > limits::redis_event_name_bytes; };
  if (adds && !is_stranger(caller)) {
    done(error_reply("ERR this connection has subscribed before its log-in; unsubscribe first"));
    return true;
  }
  if (adds && (caller.subscriptions + words.size() - 1 > limits::redis_event_subscriptions ||
               std::ranges::any_of(words, is_long))) {
    done(error_reply("NOAUTH Authentication required for more or longer subscriptions."));
    return true;
  }
  caller.uses_sentinel = true;
  return strangers_.execute(command, words, caller, done);
}

void Sentinel::answer(BytesView subcommand, Words words, const Caller& caller, Reply& reply) {
  if (subcommand == "myid") return reply.bulk(cluster_name_of(context_.self));
  const Topology topology = topology_for(caller);
  if (subcommand == "masters") {
    const auto names = master_names();
    reply.array(names.size());
    for (const Bytes& name : names) write_master(reply, name, topology);
    return;
  }
  const Standing standing = context_.standing();
  const Bytes text(text_of(standing));
  if (subcommand == "ckquorum") {
    return standing == Standing::serving ? reply.status("OK " + text)
                                         : reply.error("NOQUORUM " + text);
  }
  AskedNames& asked = asked_[is_stranger(caller) ? 1 : 0];
  const bool is_new = std::ranges::count(asked.names, words[2]) == 0;
  if (remember(asked, words[2])) {
    asked.unshared.emplace(words[2]);
    share_alarm_.set(context_.clock.now() + (is_new ? limits::redis_failover_look : name_refresh));
  }
  if (subcommand == "master") return write_master(reply, words[2], topology);
  if (subcommand == "sentinels") return write_sentinels(reply, topology);
  if (subcommand == "get-master-addr-by-name") {
    if (!topology.master) return reply.null_array();
    reply.array(2);
    reply.bulk(topology.master->host);
    return reply.bulk(std::to_string(topology.master->port));
  }
  if (!topology.master) return reply.array(0);
  if (caller.is_ioredis()) share_wish_for_replica();
  write_replicas(reply, topology, subcommand == "slaves");
}

void Sentinel::write_info(Words words, const Caller& caller, Reply& reply) const {
  const auto wants = [words](BytesView section) {
    return words.size() == 1 || std::ranges::any_of(words.subspan(1), [section](BytesView word) {
             return is_word(word, section) || is_word(word, "default") || is_word(word, "all") ||
                    is_word(word, "everything");
           });
  };
  Bytes text;
  if (wants("server")) {
    text = "# Server\r\nredis_version:7.4.0\r\nredis_mode:sentinel\r\nrun_id:" +
           cluster_name_of(context_.self) + "\r\ntcp_port:" + std::to_string(caller.to.port) +
           "\r\n";
  }
  if (wants("sentinel")) {
    const Topology topology = topology_for(caller);
    const auto names = master_names();
    text += Bytes(text.empty() ? "" : "\r\n") +
            "# Sentinel\r\nsentinel_masters:" + std::to_string(names.size()) +
            "\r\nsentinel_tilt:0\r\n";
    for (std::size_t number = 0; const Bytes& name : names) {
      text += "master" + std::to_string(number++) + ":name=" + name +
              ",status=" + (topology.master ? "ok" : "odown") +
              ",address=" + topology.master.value_or(topology.own.data).text() +
              ",slaves=" + std::to_string(topology.replicas().size()) +
              ",sentinels=" + std::to_string(topology.members) + "\r\n";
    }
  }
  reply.verbatim("txt", text);
}

bool Sentinel::remember(AskedNames& asked, BytesView name) {
  // A space would shift the fields of an event.
  if (name.empty() || name.size() > limits::redis_master_name_bytes || name.contains(' ') ||
      master_names().contains(Bytes(name))) {
    return false;
  }
  std::erase(asked.names, name);
  asked.names.emplace_back(name);
  if (asked.names.size() > limits::redis_master_names) {
    asked.unshared.erase(asked.names.front());
    asked.names.pop_front();
  }
  return true;
}

void Sentinel::share_names() {
  for (std::size_t group = 0; group < asked_.size(); ++group) {
    const auto names = std::exchange(asked_[group].unshared, {});
    if (names.empty()) continue;
    // No subscriber gets this broadcast, because nodes deliver only those with exactly two words.
    std::vector<Bytes> words = {Bytes(sentinel_hello_channel), std::to_string(group)};
    words.insert(words.end(), names.begin(), names.end());
    broadcasts_->send({.topic = Broadcasts::Topic::publish, .words = std::move(words)});
  }
}

void Sentinel::share_wish_for_replica() {
  const Instant now = context_.clock.now();
  if (wish_shared_at_ > now - replica_wish_refresh) return;
  wish_shared_at_ = now;
  // A node that does not know this message takes the last word for a master's name, and drops it.
  broadcasts_->send({.topic = Broadcasts::Topic::publish,
                     .words = {Bytes(sentinel_hello_channel), Bytes(replica_wish_word), Bytes()}});
}

void Sentinel::hear(const Broadcasts::Message& message) {
  const auto& [topic, words] = message;
  if (topic != Broadcasts::Topic::publish || words.size() < 3) return;
  if (words[0] != sentinel_hello_channel) return;
  if (words[1] == replica_wish_word) {
    context_.replicas_expected_until = context_.clock.now() + replica_wish_time;
    return;
  }
  for (const Bytes& name : std::span(words).subspan(2)) {
    remember(asked_[words[1] == "0" ? 0 : 1], name);
  }
}

Announcer::Parts Sentinel::announcer_parts() {
  const auto members = [this] {
    std::set<NodeId> out;
    for (const Member& member : context_.view().epoch->members()) {
      if (member.id == context_.self || member.is_witness) continue;
      const PeerView* peer = context_.view().peer(member.id);
      const bool has_left = peer != nullptr && peer->liveness == wire::Liveness::left;
      if (!has_left && !context_.requests.is_lost(member.id)) out.insert(member.id);
    }
    return out;
  };
  const auto is_heard = [this](BytesView channel) {
    return data_port_.is_heard(channel) || sentinel_port_.is_heard(channel) ||
           strangers_.is_heard(channel);
  };
  return {.topology = [this] { return Topology::of(context_); },
          .members = members,
          .probe =
              [this](NodeId node, Announcer::OnAnswer on_answer) {
                broadcasts_->probe(node, stretched(limits::redis_probe_time), std::move(on_answer));
              },
          .has_subscribers = [is_heard] { return std::ranges::any_of(event_channels, is_heard); },
          .report = std::bind_front(&Sentinel::publish, this)};
}

void Sentinel::publish(const Topology& before, const Topology& after) {
  const auto deliver = [&](Channels& channels, EventReaders readers) {
    auto names = master_names();
    const auto& asked = asked_[readers.are_strangers ? 1 : 0].names;
    names.insert(asked.begin(), asked.end());
    for (const Bytes& name : names) {
      readers.master_name = name;
      for (const auto& [channel, message] : events_between(before, after, readers)) {
        channels.deliver(channel, message);
      }
    }
  };
  deliver(data_port_, {});
  deliver(sentinel_port_, {.port = PortKind::sentinel});
  deliver(strangers_, {.are_strangers = true});
}

}  // namespace coterie::redis
