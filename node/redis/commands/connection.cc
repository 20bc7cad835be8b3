#include <array>

#include "node/redis/commands/command.h"

namespace coterie::redis {

Group connection_commands() {
  static constexpr std::array commands = {
      Command{.name = "ping",
              .arity = -1,
              .flags = fast | noscript,
              .keys = {},
              .help = "Answers PONG, or the given text."},
      Command{.name = "echo",
              .arity = 2,
              .flags = fast | noscript,
              .keys = {},
              .help = "Returns the given text."},
      Command{.name = "hello",
              .arity = -1,
              .flags = fast | noscript,
              .keys = {},
              .help = "Chooses RESP2 or RESP3, and describes the server."},
      Command{.name = "auth",
              .arity = -2,
              .flags = fast | noscript,
              .keys = {},
              .help = "Logs in with a password, as the named user or as the user default."},
      Command{.name = "select",
              .arity = 2,
              .flags = fast | noscript,
              .keys = {},
              .help = "Chooses a database by its number."},
      Command{.name = "client",
              .arity = -2,
              .flags = fast | noscript,
              .keys = {},
              .help = "Names this connection; lists or closes those of this node."},
      Command{.name = "reset",
              .arity = 1,
              .flags = fast | noscript,
              .keys = {},
              .help = "Returns the connection to its first state."},
      Command{.name = "quit",
              .arity = -1,
              .flags = fast | noscript,
              .keys = {},
              .help = "Closes the connection."},
  };
  return {.name = "connection", .commands = commands};
}

}  // namespace coterie::redis
