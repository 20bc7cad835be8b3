#include <array>

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

Group connection_commands() {
  static constexpr std::array commands = {
      local_row("ping", -1, fast | while_subscribed, "Answers PONG, or the given text."),
      local_row("echo", 2, fast, "Returns the given text."),
      local_row("hello", -1, fast | no_multi | secret_options,
                "Chooses RESP2 or RESP3, and describes the server."),
      local_row("auth", -2, fast | secret_arguments,
                "Logs in with a password, as the named user or as the user default."),
      local_row("select", 2, fast, "Chooses a database by its number."),
      local_row("client", -2, fast, "Names this connection; lists or closes those of this node.",
                Control::none,
                [](Words words) {
                  return is_word(words[1], "kill") ? Right::cluster_admin : Right::usual;
                }),
      local_row("reset", 1, fast, "Returns the connection to its first state.", Control::reset),
      local_row("quit", -1, fast, "Closes the connection.", Control::quit),
  };
  return {.name = "connection", .commands = commands};
}

}  // namespace coterie::redis
