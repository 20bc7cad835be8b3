#include "node/ports/redis/server/connection_commands.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace on_connection {
namespace {

struct Call {
  const Context& context;
  Caller& caller;
  Words words;
  Reply reply;
};

Bytes shown(BytesView word) {
  return Bytes(word.substr(0, 128));
}

/// Stores `text` in `label`: the client's name, or the name or version of its library. If the text
/// is too long or has forbidden characters, replies with an error and returns false.
bool set_label(Call& call, Bytes& label, BytesView text, const Bytes& what) {
  if (text.size() > limits::redis_name_bytes) {
    call.reply.error("ERR " + what + " may have " + std::to_string(limits::redis_name_bytes) +
                     " bytes");
    return false;
  }
  if (!std::ranges::all_of(text, [](char each) { return each >= '!' && each <= '~'; })) {
    call.reply.error("ERR " + what + " cannot contain spaces, newlines or special characters.");
    return false;
  }
  label = text;
  return true;
}

void ping(Call& call) {
  if (call.words.size() > 2) {
    return call.reply.error("ERR wrong number of arguments for 'ping' command");
  }
  if (call.context.standing() == Standing::cut_off) {
    return call.reply.error("MASTERDOWN " + Bytes(text_of(Standing::cut_off)));
  }
  const bool has_text = call.words.size() == 2;
  if (call.caller.subscriptions > 0 && call.caller.version == Version::resp2) {
    call.reply.array(2);
    call.reply.bulk("pong");
    return call.reply.bulk(has_text ? call.words[1] : "");
  }
  has_text ? call.reply.bulk(call.words[1]) : call.reply.status("PONG");
}

void echo(Call& call) {
  call.reply.bulk(call.words[1]);
}

void select(Call& call) {
  const auto number = read_integer(call.words[1]);
  if (!number) return call.reply.error(not_an_integer);
  const auto wanted = static_cast<std::size_t>(*number);
  const auto database = call.context.database(wanted);
  if (!database && !call.context.is_loading(wanted)) return call.reply.error(database.error());
  call.caller.database = wanted;
  call.reply.ok();
}

/// Answers AUTH like a Redis server that has no password set. If accounts are enabled,
/// Access::log_in() handles the command instead.
void auth(Call& call) {
  if (call.words.size() > 3) return call.reply.error(syntax_error);
  if (call.words.size() == 2) {
    return call.reply.error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  call.words[1] == "default" ? call.reply.ok() : call.reply.error(wrong_user);
}

void hello(Call& call) {
  const Words words = call.words;
  Reply& reply = call.reply;
  std::optional<std::int64_t> version = std::to_underlying(call.caller.version);
  if (words.size() > 1) version = read_integer(words[1]);
  if (!version) return reply.error("ERR Protocol version is not an integer or out of range");
  if (*version != 2 && *version != 3) return reply.error("NOPROTO unsupported protocol version");
  for (std::size_t i = 2; i < words.size();) {
    if (is_word(words[i], "auth") && i + 2 < words.size()) {
      if (words[i + 1] != "default") return reply.error(wrong_user);
      i += 3;
    } else if (is_word(words[i], "setname") && i + 1 < words.size()) {
      if (!set_label(call, call.caller.name, words[i + 1], "Client names")) return;
      i += 2;
    } else {
      return reply.error("ERR Syntax error in HELLO option '" + shown(words[i]) + "'");
    }
  }
  const PortKind port = call.caller.port;
  call.caller.version = static_cast<Version>(*version);
  reply = Reply(call.caller.version);
  reply.map(port == PortKind::sentinel ? 6 : 7);
  // Claim to be Redis 7.4.0, because clients decide by the server's name and version which commands
  // they can send.
  for (const char* text : {"server", "redis", "version", "7.4.0", "proto"}) reply.bulk(text);
  reply.integer(*version);
  reply.bulk("id");
  reply.integer(static_cast<std::int64_t>(call.caller.id));
  reply.bulk("mode");
  reply.bulk(port == PortKind::sentinel ? "sentinel" : "standalone");
  if (port != PortKind::sentinel) {
    reply.bulk("role");
    reply.bulk(port == PortKind::replica ? "replica" : "master");
  }
  reply.bulk("modules");
  reply.array(0);
}

void client_id(Call& call) {
  call.reply.integer(static_cast<std::int64_t>(call.caller.id));
}

void client_getname(Call& call) {
  call.caller.name.empty() ? call.reply.null() : call.reply.bulk(call.caller.name);
}

void client_setname(Call& call) {
  if (set_label(call, call.caller.name, call.words[2], "Client names")) call.reply.ok();
}

void client_setinfo(Call& call) {
  const BytesView option = call.words[2];
  const bool is_name = is_word(option, "lib-name");
  if (!is_name && !is_word(option, "lib-ver")) {
    return call.reply.error("ERR Unrecognized option '" + shown(option) + "'");
  }
  Bytes& label = is_name ? call.caller.library : call.caller.library_version;
  if (set_label(call, label, call.words[3], Bytes(option))) call.reply.ok();
}

/// Handles CLIENT NO-EVICT and CLIENT NO-TOUCH. They have no effect, because keys are never
/// evicted.
void client_switch(Call& call) {
  const bool is_known = is_word(call.words[2], "on") || is_word(call.words[2], "off");
  is_known ? call.reply.ok() : call.reply.error(syntax_error);
}

void client_reply(Call& call) {
  Caller& caller = call.caller;
  const BytesView mode = call.words[2];
  if (is_word(mode, "on")) {
    caller.replies = Replies::on;
  } else if (is_word(mode, "off")) {
    caller.replies = Replies::off;
  } else if (!is_word(mode, "skip")) {
    return call.reply.error(syntax_error);
  } else if (caller.replies == Replies::on) {
    caller.replies = Replies::skip;
  }
  caller.is_muted = caller.replies != Replies::on;
  call.reply.ok();
}

void client_help(Call& call);

struct Row {
  BytesView name;
  void (*run)(Call&);  // null if run_for_operators() or the Tracker executes the command
  std::size_t words = 0;
  BytesView help = {};
};

constexpr std::array client_rows = {
    Row{"id", client_id, 2, "ID: returns the number of this connection."},
    Row{"getname", client_getname, 2, "GETNAME: returns the name of this connection."},
    Row{"setname", client_setname, 3, "SETNAME <name>: names this connection."},
    Row{"setinfo", client_setinfo, 4, "SETINFO LIB-NAME|LIB-VER <text>: names the library."},
    Row{"info", nullptr, 0, "INFO: describes this connection."},
    Row{"list", nullptr, 0, "LIST [TYPE <type> | ID <id> ...]: describes this node's connections."},
    Row{"kill", nullptr, 0, "KILL ID|ADDR|LADDR|USER|TYPE|SKIPME <value> ...: closes connections."},
    Row{"unblock", nullptr, 0, "UNBLOCK <id> [TIMEOUT|ERROR]: ends a blocking command."},
    Row{"reply", client_reply, 3, "REPLY ON|OFF|SKIP: turns the replies to commands on or off."},
    Row{"tracking", nullptr, 0,
        "TRACKING ON|OFF [REDIRECT <id>] [BCAST] [PREFIX <prefix> ...] [OPTIN|OPTOUT] [NOLOOP]: "
        "reports changed keys."},
    Row{"caching", nullptr, 0,
        "CACHING YES|NO: says whether to track the keys of the next command."},
    Row{"getredir", nullptr, 0, "GETREDIR: returns the connection that gets the invalidations."},
    Row{"trackinginfo", nullptr, 0, "TRACKINGINFO: describes how this connection tracks keys."},
    Row{"no-evict", client_switch, 3, "NO-EVICT ON|OFF: has no effect."},
    Row{"no-touch", client_switch, 3, "NO-TOUCH ON|OFF: has no effect."},
    Row{"help", client_help, 2, "HELP: returns this text."},
};

void client_help(Call& call) {
  call.reply.array(client_rows.size());
  for (const Row& row : client_rows) call.reply.status(row.help);
}

void client(Call& call) {
  for (const Row& row : client_rows) {
    if (!is_word(call.words[1], row.name)) continue;
    if (call.words.size() == row.words) return row.run(call);
    return call.reply.error("ERR wrong number of arguments for 'client|" + Bytes(row.name) +
                            "' command");
  }
  call.reply.error("ERR unknown subcommand '" + shown(call.words[1]) + "'. Try CLIENT HELP.");
}

constexpr std::array rows = {Row{"ping", ping}, Row{"echo", echo},   Row{"select", select},
                             Row{"auth", auth}, Row{"hello", hello}, Row{"client", client}};

}  // namespace
}  // namespace on_connection

std::optional<Bytes> run_on_connection(const Context& context, Caller& caller,
                                       const Command& command, Words words) {
  const auto runs_elsewhere = [words](const auto& row) {
    return row.run == nullptr && is_word(words[1], row.name);
  };
  if (command.name == "client" && std::ranges::any_of(on_connection::client_rows, runs_elsewhere))
    return std::nullopt;
  for (const auto& row : on_connection::rows) {
    if (row.name != command.name) continue;
    if (row.run != on_connection::auth) caller.has_greeted = true;
    on_connection::Call call{context, caller, words, Reply(caller.version)};
    row.run(call);
    return call.reply.take();
  }
  return std::nullopt;
}

}  // namespace coterie::redis
