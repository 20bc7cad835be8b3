#include "node/redis/keyless/facts.h"

#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>

#include "node/redis/commands/server.h"
#include "node/redis/commands/subcommands.h"
#include "node/redis/formats/glob.h"
#include "node/redis/formats/numbers.h"

namespace coterie::redis {
namespace {

using NamedTexts = std::vector<std::pair<BytesView, Bytes>>;

bool asks_for_section(Words sections, BytesView name) {
  return sections.empty() || std::ranges::any_of(sections, [name](BytesView word) {
           return is_word(word, name) || is_word(word, "all") || is_word(word, "default") ||
                  is_word(word, "everything");
         });
}

}  // namespace

bool Facts::execute(const Command& command, Words words, Caller& caller, Done& done) {
  Reply reply(caller.version);
  if (command.name == "info") {
    info(words.subspan(1), caller, reply);
  } else if (command.name == "config") {
    config(command, words, reply);
  } else if (command.name == "command") {
    describe_commands(command, words, reply);
  } else if (command.name == "cluster") {
    describe_cluster(command, words, context_, caller, reply);
  } else if (command.name == "wait") {
    wait(words, caller, reply);
  } else if (command.name == "time") {
    const std::chrono::milliseconds now = context_.clock.wall_now().time_since_epoch();
    write_time(reply, static_cast<std::uint64_t>(now.count()));
  } else if (command.name == "readonly" || command.name == "readwrite") {
    reply.ok();
  } else {
    return false;
  }
  done(reply.take());
  return true;
}

void Facts::info(Words sections, const Caller& caller, Reply& reply) const {
  Bytes text;
  const auto section = [&](BytesView name, BytesView title, const NamedTexts& fields) {
    if (!asks_for_section(sections, name)) return;
    text += (text.empty() ? "# " : "\r\n# ") + Bytes(title) + "\r\n";
    for (const auto& [field, value] : fields) text += Bytes(field) + ":" + value + "\r\n";
  };
  const auto total = [this](std::atomic<std::uint64_t> Counters::*counter) {
    std::uint64_t sum = 0;
    for (const Counters& each : context_.counters) sum += (each.*counter).load();
    return std::to_string(sum);
  };
  const PeerView* own = context_.view().peer(context_.self);
  const MemberMeta meta = own != nullptr ? own->meta : MemberMeta();
  const Duration uptime = context_.clock.now() - started_;
  section("server", "Server",
          {{"redis_version", "7.0.0"},
           {"coterie_version", meta.build},
           {"redis_mode", "standalone"},
           {"arch_bits", "64"},
           {"process_id", std::to_string(getpid())},
           {"run_id", to_hex(context_.self).substr(0, 24) + to_hex(meta.run.value)},
           {"tcp_port", std::to_string(caller.to.port)},
           {"uptime_in_seconds", std::to_string(uptime / std::chrono::seconds(1))},
           {"uptime_in_days", std::to_string(uptime / std::chrono::days(1))}});
  section("clients", "Clients",
          {{"connected_clients", total(&Counters::connected)},
           {"blocked_clients", total(&Counters::blocked)}});
  section("memory", "Memory", {{"maxmemory", "0"}, {"maxmemory_policy", "noeviction"}});
  section("persistence", "Persistence", {{"loading", "0"}, {"aof_enabled", "1"}});
  section("stats", "Stats",
          {{"total_connections_received", total(&Counters::accepted)},
           {"total_commands_processed", total(&Counters::commands)},
           {"total_net_input_bytes", total(&Counters::bytes_in)},
           {"total_net_output_bytes", total(&Counters::bytes_out)},
           {"evicted_clients", total(&Counters::cut_off)},
           {"evicted_keys", "0"}});
  section("replication", "Replication", {{"role", "master"}, {"connected_slaves", "0"}});
  // INFO reports both cluster_enabled:1, which cluster clients require, and redis_mode:standalone,
  // which other clients check. So both kinds of client can connect.
  section("cluster", "Cluster", {{"cluster_enabled", "1"}});
  reply.bulk(text);
}

void Facts::config(const Command& command, Words words, Reply& reply) const {
  const auto chosen = choose_subcommand(command, words, {{"get", -3}, {"set", -4}});
  if (!chosen) return reply.append(chosen.error());
  if (*chosen == "set") {
    return reply.error("ERR CONFIG SET failed: a node takes its settings from its file");
  }
  NamedTexts settings = {{"appendonly", "yes"},
                         {"cluster-require-full-coverage", "no"},
                         {"databases", std::to_string(context_.database_names().size())},
                         {"maxmemory", "0"},
                         {"maxmemory-policy", "noeviction"},
                         {"notify-keyspace-events", context_.event_setting},
                         {"save", ""},
                         {"timeout", "0"}};
  std::erase_if(settings, [words](const auto& setting) {
    return std::ranges::none_of(words.subspan(2), [&](BytesView pattern) {
      return is_word(pattern, setting.first) || matches(pattern, setting.first);
    });
  });
  reply.map(settings.size());
  for (const auto& [name, value] : settings) {
    reply.bulk(name);
    reply.bulk(value);
  }
}

/// WAIT never blocks, because every write reaches a quorum before it is acknowledged.
void Facts::wait(Words words, const Caller& caller, Reply& reply) const {
  if (!read_integer(words[1])) return reply.error(not_an_integer);
  const auto timeout = read_integer(words[2]);
  if (!timeout) return reply.error("ERR timeout is not an integer or out of range");
  if (*timeout < 0) return reply.error("ERR timeout is negative");
  const auto database = context_.database(caller.database);
  if (!database) return reply.error(database.error());
  const Epoch& epoch = *context_.view().epoch;
  reply.integer(database->is_linearizable ? epoch.replicas() / 2
                                          : epoch.bucket(database->bucket)->w - 1);
}

}  // namespace coterie::redis
