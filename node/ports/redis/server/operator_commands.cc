#include "node/ports/redis/server/operator_commands.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/accounts/user.h"
#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/server/observer.h"

namespace coterie::redis {
namespace {

bool has_role(const Caller& caller, accounts::Role role) {
  return caller.account == nullptr || caller.account->may({.role = role});
}

/// Selects connections for CLIENT LIST and CLIENT KILL.
struct ClientFilter {
  enum class Kind : std::uint8_t { normal, pubsub, replication };

  std::set<std::uint64_t> ids = {};
  std::optional<Kind> kind = {};
  std::optional<Bytes> user = {};
  std::optional<Bytes> from = {};
  std::optional<Bytes> to = {};
  bool skips_asker = true;  // only CLIENT KILL uses this

  [[nodiscard]] bool selects(const Caller& caller) const {
    return (ids.empty() || ids.contains(caller.id)) &&
           (!kind || kind == (caller.subscriptions > 0 ? Kind::pubsub : Kind::normal)) &&
           (!user || user == caller.user) && (!from || from == caller.from.text()) &&
           (!to || to == caller.to.text());
  }

  [[nodiscard]] Refusable<void> set_kind(BytesView name) {
    if (is_word(name, "normal")) {
      kind = Kind::normal;
    } else if (is_word(name, "pubsub")) {
      kind = Kind::pubsub;
    } else if (is_word(name, "master") || is_word(name, "replica") || is_word(name, "slave")) {
      kind = Kind::replication;
    } else {
      return std::unexpected("ERR Unknown client type '" + Bytes(name.substr(0, 128)) + "'");
    }
    return {};
  }

  [[nodiscard]] Refusable<void> read_list(Words options) {
    if (options.empty()) return {};
    if (options.size() == 2 && is_word(options[0], "type")) return set_kind(options[1]);
    if (options.size() < 2 || !is_word(options[0], "id"))
      return std::unexpected(Bytes(syntax_error));
    for (const BytesView word : options.subspan(1)) {
      const auto id = read_integer(word);
      if (!id) return std::unexpected("ERR Invalid client ID");
      ids.insert(static_cast<std::uint64_t>(*id));
    }
    return {};
  }

  [[nodiscard]] Refusable<void> read_kill_option(BytesView name, BytesView value) {
    if (is_word(name, "type")) return set_kind(value);
    if (is_word(name, "id")) {
      const std::int64_t id = read_integer(value).value_or(0);
      if (id < 1) return std::unexpected("ERR client-id should be greater than 0");
      ids = {static_cast<std::uint64_t>(id)};
    } else if (is_word(name, "user")) {
      user = value;
    } else if (is_word(name, "addr")) {
      from = value;
    } else if (is_word(name, "laddr")) {
      to = value;
    } else if (is_word(name, "skipme") && (is_word(value, "yes") || is_word(value, "no"))) {
      skips_asker = is_word(value, "yes");
    } else {
      return std::unexpected(Bytes(syntax_error));
    }
    return {};
  }
};

Bytes client_line(const ClientState& client, Instant now) {
  const Caller& caller = client.caller;
  const auto seconds_since = [now](Instant then) {
    return std::to_string(std::max(now - then, Duration()) / std::chrono::seconds(1));
  };
  Bytes flags;
  if (caller.is_monitor) flags += 'O';
  if (caller.subscriptions > 0) flags += 'P';
  if (client.is_in_multi) flags += 'x';
  if (client.is_blocked) flags += 'b';
  if (caller.tracking.is_on()) flags += 't';
  if (caller.tracking.is_redirect_broken) flags += 'R';
  if (caller.tracking.mode == Tracking::Mode::broadcast) flags += 'B';
  // Some fields are always 0. They are included because clients expect them.
  return "id=" + std::to_string(caller.id) + " addr=" + caller.from.text() +
         " laddr=" + caller.to.text() + " fd=0 name=" + caller.name +
         " age=" + seconds_since(caller.since) +
         " idle=" + seconds_since(std::max(caller.since, caller.last_used)) +
         " flags=" + (flags.empty() ? "N" : flags) + " db=" + std::to_string(caller.database) +
         " sub=" + std::to_string(caller.subscriptions) +
         " psub=0 ssub=0 multi=" + (client.is_in_multi ? std::to_string(caller.queued) : "-1") +
         " qbuf=" + std::to_string(client.input_bytes) +
         " qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=" + std::to_string(client.output_bytes) +
         " tot-mem=" + std::to_string(client.held_bytes) +
         " cmd=" + Bytes(caller.last_command == nullptr ? "NULL" : caller.last_command->name) +
         " user=" + caller.user + " resp=" + std::to_string(std::to_underlying(caller.version)) +
         " lib-name=" + caller.library + " lib-ver=" + caller.library_version + "\n";
}

void list_clients(const Context& context, const Caller& asker, ClientFilter filter, Done done) {
  if (!has_role(asker, accounts::Role::monitor)) filter.user = asker.user;
  struct Listing {
    std::map<std::uint64_t, Bytes> lines;
    std::size_t bytes = 0;
  };
  const auto listing = std::make_shared<Listing>();
  context.observer->visit_shards(
      [listing, wanted = std::move(filter), now = context.clock.now()](const Observer& shard) {
        for (const ClientState& client : shard.clients().list()) {
          if (listing->bytes > limits::redis_reply_bytes) return;
          if (!wanted.selects(client.caller)) continue;
          listing->bytes += (listing->lines[client.caller.id] = client_line(client, now)).size();
        }
      },
      [listing, version = asker.version] {
        if (listing->bytes > limits::redis_reply_bytes) {
          return error_reply("ERR there are too many connections for one answer; use TYPE or ID");
        }
        Bytes text;
        for (const auto& [id, line] : listing->lines) text += line;
        Reply reply(version);
        reply.verbatim("txt", text);
        return reply.take();
      },
      std::move(done));
}

void kill_clients(const Context& context, const Caller& asker, Words options, Done done) {
  if (options.empty()) {
    return done(error_reply("ERR wrong number of arguments for 'client|kill' command"));
  }
  const bool is_old_form = options.size() == 1;
  if (!is_old_form && options.size() % 2 != 0) return done(error_reply(syntax_error));
  ClientFilter filter;
  if (is_old_form) filter = {.from = Bytes(options[0]), .skips_asker = false};
  for (std::size_t i = 0; i + 1 < options.size(); i += 2) {
    const auto read = filter.read_kill_option(options[i], options[i + 1]);
    if (!read) return done(error_reply(read.error()));
  }
  const auto killed = std::make_shared<std::size_t>();
  context.observer->visit_shards(
      [killed, filter, own = asker.id](const Observer& shard) {
        const Observer::Clients& clients = shard.clients();
        for (const ClientState& client : clients.list()) {
          const bool is_asker = client.caller.id == own;
          if (!filter.selects(client.caller) || (is_asker && filter.skips_asker)) continue;
          ++*killed;
          (is_asker ? clients.stop : clients.close)(client.caller.connection);
        }
      },
      [killed, is_old_form] {
        if (!is_old_form) return ":" + std::to_string(*killed) + "\r\n";
        return *killed > 0 ? Bytes(ok_reply) : error_reply("ERR No such client");
      },
      std::move(done));
}

void unblock_client(const Context& context, const Caller& asker, Words options, Done done) {
  if (options.empty() || options.size() > 2) {
    return done(error_reply("ERR wrong number of arguments for 'client|unblock' command"));
  }
  const bool with_error = options.size() == 2 && is_word(options[1], "error");
  if (options.size() == 2 && !with_error && !is_word(options[1], "timeout")) {
    return done(error_reply("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"));
  }
  const auto number = read_integer(options[0]);
  if (!number) return done(error_reply(not_an_integer));
  const auto reply = std::make_shared<Bytes>(":0\r\n");
  context.observer->visit_shards(
      [reply, with_error, id = static_cast<std::uint64_t>(*number), user = asker.user,
       is_admin = has_role(asker, accounts::Role::admin)](const Observer& shard) {
        const Caller* blocked = shard.clients().find(id);
        if (blocked == nullptr) return;
        if (!is_admin && blocked->user != user) {
          *reply = error_reply(
              "NOPERM to unblock another user, you need the role admin for the cluster");
        } else if (shard.clients().unblock(blocked->connection, with_error)) {
          *reply = ":1\r\n";
        }
      },
      [reply] { return *reply; }, std::move(done));
}

void write_slow_command(const SlowCommand& slow, bool shows_arguments, Reply& reply) {
  reply.array(6);
  reply.count(slow.id);
  reply.integer(slow.ended.time_since_epoch() / std::chrono::seconds(1));
  reply.integer(slow.took / std::chrono::microseconds(1));
  reply.array(slow.words.size());
  for (std::size_t i = 0; i < slow.words.size(); ++i) {
    reply.bulk(i == 0 || shows_arguments ? BytesView(slow.words[i]) : "(redacted)");
  }
  reply.bulk(slow.from.text());
  reply.bulk(slow.client_name);
}

Bytes run_slowlog(Observer& observer, const Caller& caller, const Command& command, Words words) {
  const auto chosen = choose_subcommand(
      command, words, {{"get", words.size() > 2 ? 3 : 2}, {"len", 2}, {"reset", 2}});
  if (!chosen) return chosen.error();
  if (*chosen == "reset") {
    observer.forget_slow_commands();
    return Bytes(ok_reply);
  }
  std::vector<SlowCommand> all = observer.slow_commands();
  Reply reply(caller.version);
  if (*chosen == "len") {
    reply.count(all.size());
    return reply.take();
  }
  const std::int64_t asked = words.size() > 2 ? read_integer(words[2]).value_or(-2) : 10;
  if (asked < -1) return error_reply("ERR count should be greater than or equal to -1");
  if (asked != -1) all.resize(std::min(all.size(), static_cast<std::size_t>(asked)));
  reply.array(all.size());
  for (const SlowCommand& each : all) {
    write_slow_command(each, has_role(caller, accounts::Role::admin), reply);
  }
  return reply.take();
}

}  // namespace

bool run_for_operators(const Context& context, Caller& caller, const Command& command, Words words,
                       Done& done) {
  const bool is_client = command.name == "client";
  if (command.name == "monitor") {
    context.observer->set_monitor(caller, true);
    done(Bytes(ok_reply));
  } else if (command.name == "slowlog") {
    done(run_slowlog(*context.observer, caller, command, words));
  } else if (is_client && is_word(words[1], "info")) {
    words.size() == 2
        ? list_clients(context, caller, {.ids = {caller.id}}, std::move(done))
        : done(error_reply("ERR wrong number of arguments for 'client|info' command"));
  } else if (is_client && is_word(words[1], "list")) {
    ClientFilter filter;
    const auto read = filter.read_list(words.subspan(2));
    read ? list_clients(context, caller, std::move(filter), std::move(done))
         : done(error_reply(read.error()));
  } else if (is_client && is_word(words[1], "kill")) {
    kill_clients(context, caller, words.subspan(2), std::move(done));
  } else if (is_client && is_word(words[1], "unblock")) {
    unblock_client(context, caller, words.subspan(2), std::move(done));
  } else {
    return false;
  }
  return true;
}

}  // namespace coterie::redis
