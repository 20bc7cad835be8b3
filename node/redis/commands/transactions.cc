#include <array>

#include "node/redis/commands/command.h"

namespace coterie::redis {
namespace {

/// Executes WATCH by replying with the current revision of each key. The connection handler saves
/// the revisions until EXEC and sends OK to the client.
void watch(Invocation& call) {
  call.reply.array(call.words.size() - 1);
  for (const BytesView key : call.words.subspan(1)) {
    const auto present = call.data.find(key);
    call.reply.integer(present ? static_cast<std::int64_t>(present->revision) : 0);
  }
}

}  // namespace

Group transaction_commands() {
  static constexpr std::array commands = {
      Command{.name = "watch",
              .arity = -2,
              .flags = readonly | fast | noscript,
              .keys = {.first = 1, .last = -1},
              .run = watch,
              .help = "Lets the next EXEC fail if one of the keys has changed by then."},
      Command{.name = "unwatch",
              .arity = 1,
              .flags = fast | noscript,
              .keys = {},
              .help = "Forgets the keys of all WATCH commands."},
      Command{.name = "multi",
              .arity = 1,
              .flags = fast | noscript,
              .keys = {},
              .help = "Begins a transaction. The commands after it wait for EXEC."},
      Command{.name = "exec",
              .arity = 1,
              .flags = noscript,
              .keys = {},
              .help = "Executes the commands of a transaction, all at once."},
      Command{.name = "discard",
              .arity = 1,
              .flags = fast | noscript,
              .keys = {},
              .help = "Ends a transaction without executing it."},
  };
  return {.name = "transactions", .commands = commands};
}

}  // namespace coterie::redis
