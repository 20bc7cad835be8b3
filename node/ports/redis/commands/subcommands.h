#pragma once

#include <expected>
#include <initializer_list>
#include <string_view>

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

struct Subcommand {
  std::string_view name;  ///< the subcommand's name, in lower case
  /// The number of arguments, counting the names of the command and the subcommand. A negative
  /// value -n means at least n.
  int arity = 0;
};

/// Returns the name of the subcommand, which is the command's second word. If there is nothing to
/// execute, the error value holds the reply for the client: an error message or the HELP text.
[[nodiscard]] std::expected<std::string_view, Bytes> choose_subcommand(
    const Command& command, Words words, std::initializer_list<Subcommand> known);

}  // namespace coterie::redis
