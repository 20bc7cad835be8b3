#pragma once

#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Returns true if the Sentinel port has this command.
[[nodiscard]] bool is_sentinel_command(const Command& command);

/// Returns true for the commands that libraries send to a Sentinel. They need no log-in and no
/// role, because applications often have a password only for the master.
[[nodiscard]] bool is_open_command(const Caller& caller, const Command& command, Words words);

/// Returns true if the connection must end without an answer, because this node cannot serve.
/// Some libraries give up at an error or an empty answer. After a closed connection, they ask the
/// next Sentinel.
[[nodiscard]] bool sends_to_next_sentinel(const Context& context, const Caller& caller,
                                          const Command& command, Words words);

}  // namespace coterie::redis
