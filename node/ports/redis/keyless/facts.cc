#include "node/ports/redis/keyless/facts.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/server.h"
#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/formats/glob.h"
#include "node/ports/redis/formats/numbers.h"
#include "ring/sites.h"

namespace coterie::redis {
namespace {

using NamedTexts = std::vector<std::pair<BytesView, Bytes>>;

/// A node that clients should leave answers like a replica without a master.
void write_role(const Context& context, const Caller& caller, Reply& reply) {
  const bool serves = context.standing() == Standing::serving;
  if (serves && caller.port != PortKind::replica) {
    reply.array(3);
    reply.bulk("master");
    reply.integer(0);
    return reply.array(0);
  }
  reply.array(5);
  reply.bulk("slave");
  const Address master = serves ? announced(context.config).redis : Address{.host = "?"};
  reply.bulk(master.host);
  reply.integer(master.port);
  reply.bulk(serves ? "connected" : "connect");
  reply.integer(serves ? 0 : -1);
}

}  // namespace

const Bucket& selected_bucket(const Context& context, const Caller& caller) {
  static const Bucket none;
  const auto database = context.database(caller.database);
  return database ? *context.view().epoch->bucket(database->bucket) : none;
}

BytesView policy_of(const Bucket& bucket) {
  if (bucket.eviction == Eviction::none) return "noeviction";
  return bucket.eviction == Eviction::lru ? "allkeys-lru" : "volatile-lru";
}

bool Facts::execute(const Command& command, Words words, Caller& caller, Done& done) {
  Reply reply(caller.version);
  if (command.name == "role") {
    write_role(context_, caller, reply);
  } else if (command.name == "config") {
    config(command, words, caller, reply);
  } else if (command.name == "command") {
    describe_commands(command, words, reply);
  } else if (command.name == "cluster") {
    describe_cluster(command, words, context_, caller, reply);
  } else if (command.name == "wait" || command.name == "waitaof") {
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

void Facts::config(const Command& command, Words words, const Caller& caller, Reply& reply) const {
  const auto chosen = choose_subcommand(command, words, {{"get", -3}, {"set", -4}});
  if (!chosen) return reply.append(chosen.error());
  const Bucket& bucket = selected_bucket(context_, caller);
  if (*chosen == "set") {
    if (is_word(words[2], "maxmemory") || is_word(words[2], "maxmemory-policy")) {
      return reply.error(
          "ERR CONFIG SET failed: each database has its own limit; set it with: "
          "cluster-admin bucket set " +
          bucket.name + " --max-size SIZE --evict lru|volatile|none");
    }
    return reply.error("ERR CONFIG SET failed: a node takes its settings from its file");
  }
  const std::uint64_t slow_ms = context_.config.log.slow_ms;
  NamedTexts settings = {
      {"appendonly", "yes"},
      {"cluster-require-full-coverage", "no"},
      {"databases", std::to_string(context_.database_names().size())},
      {"maxmemory", std::to_string(bucket.max_bytes)},
      {"maxmemory-policy", Bytes(policy_of(bucket))},
      {"notify-keyspace-events", context_.event_setting},
      {"save", ""},
      {"slowlog-log-slower-than", slow_ms == 0 ? "-1" : std::to_string(slow_ms * 1000)},
      {"slowlog-max-len", std::to_string(limits::redis_slow_commands)},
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

/// WAIT and WAITAOF never block, because every write reaches a quorum before it is acknowledged.
void Facts::wait(Words words, const Caller& caller, Reply& reply) const {
  for (const BytesView count : words.subspan(1, words.size() - 2)) {
    if (!read_integer(count)) return reply.error(not_an_integer);
  }
  const auto timeout = read_integer(words.back());
  if (!timeout) return reply.error("ERR timeout is not an integer or out of range");
  if (*timeout < 0) return reply.error("ERR timeout is negative");
  const auto database = context_.database(caller.database);
  if (!database) return reply.error(database.error());
  const Epoch& epoch = *context_.view().epoch;
  const Bucket& bucket = *epoch.bucket(database->bucket);
  if (is_word(words[0], "waitaof")) {
    reply.array(2);
    reply.integer(1);
  }
  reply.integer((bucket.has_site_quorums() ? fewest_holders(epoch.contents(), bucket) : bucket.w) -
                1);
}

}  // namespace coterie::redis
