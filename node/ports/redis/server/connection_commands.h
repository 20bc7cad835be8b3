#pragma once

#include <optional>

#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Executes PING, ECHO, SELECT, AUTH, HELLO or CLIENT, and returns the answer. Returns nullopt for
/// any other command, and for the forms of CLIENT that run_for_operators() or the Tracker executes.
[[nodiscard]] std::optional<Bytes> run_on_connection(const Context& context, Caller& caller,
                                                     const Command& command, Words words);

}  // namespace coterie::redis
