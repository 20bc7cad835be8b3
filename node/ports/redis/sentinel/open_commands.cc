#include "node/ports/redis/sentinel/open_commands.h"

#include <algorithm>
#include <array>

#include "node/ports/redis/formats/glob.h"
#include "node/ports/redis/formats/sentinel_channels.h"
#include "node/ports/redis/sentinel/topology.h"

namespace coterie::redis {
namespace {

/// node-redis also sends "switch-master", which matches no event.
bool is_sentinel_pattern(BytesView pattern) {
  return pattern == "switch-master" || is_sentinel_channel(pattern) ||
         std::ranges::any_of(event_channels,
                             [pattern](BytesView channel) { return matches(pattern, channel); });
}

/// HELLO with AUTH is a log-in. Other forms only set up the connection.
bool is_greeting(BytesView name, Words words) {
  const auto is_auth = [](BytesView word) { return is_word(word, "auth"); };
  if (name == "hello") return std::ranges::none_of(words, is_auth);
  return name == "client" && (is_word(words[1], "setinfo") || is_word(words[1], "setname") ||
                              is_word(words[1], "maint_notifications"));
}

}  // namespace

bool is_sentinel_command(const Command& command) {
  constexpr auto names =
      std::to_array<BytesView>({"auth", "client", "command", "hello", "info", "ping", "psubscribe",
                                "punsubscribe", "role", "sentinel", "subscribe", "unsubscribe"});
  return std::ranges::find(names, command.name) != names.end();
}

bool is_open_command(const Caller& caller, const Command& command, Words words) {
  const BytesView name = command.name;
  if (name == "sentinel" || is_greeting(name, words)) return true;
  if (caller.port == PortKind::sentinel) {
    return name == "ping" || name == "info" || name == "role" || command.has_any(pubsub);
  }
  if (name == "subscribe") return std::ranges::all_of(words.subspan(1), is_sentinel_channel);
  // The pattern of a user also matches the messages of applications, so it needs a role.
  if (name == "psubscribe") {
    return caller.account == nullptr && std::ranges::all_of(words.subspan(1), is_sentinel_pattern);
  }
  return caller.uses_sentinel &&
         (name == "ping" || name == "unsubscribe" || name == "punsubscribe");
}

bool sends_to_next_sentinel(const Context& context, const Caller& caller, const Command& command,
                            Words words) {
  const auto asks = [&](BytesView what) {
    return command.name == "sentinel" && is_word(words[1], what);
  };
  // Programs rely on the other answers of the Redis port, such as an empty one for the master.
  const bool is_for_libraries =
      caller.port == PortKind::sentinel ? !asks("ckquorum") : asks("replicas") || asks("slaves");
  return is_for_libraries && context.standing() != Standing::serving;
}

}  // namespace coterie::redis
