#include <array>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/hash.h"

namespace coterie::redis {
namespace {

/// Executes WATCH by replying with the current revision of each key. The connection handler saves
/// the revisions until EXEC and sends OK to the client.
void watch(Invocation& call) {
  call.reply.array(call.words.size() - 1);
  for (const BytesView key : call.words.subspan(1)) {
    call.reply.integer(static_cast<std::int64_t>(revision_of(call.data, key)));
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
              .help = "Lets the next EXEC fail if one of the keys has changed by then.",
              .control = Control::watch},
      local_row("unwatch", 1, fast, "Forgets the keys of all WATCH commands.", Control::unwatch),
      local_row("multi", 1, fast | awaits_database,
                "Begins a transaction. The commands after it wait for EXEC.", Control::multi),
      local_row("exec", 1, awaits_database, "Executes the commands of a transaction, all at once.",
                Control::exec),
      local_row("discard", 1, fast, "Ends a transaction without executing it.", Control::discard),
  };
  return {.name = "transactions", .commands = commands};
}

}  // namespace coterie::redis
