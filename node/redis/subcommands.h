#pragma once

#include <initializer_list>
#include <string_view>

#include "node/redis/context.h"

namespace coterie::redis {

struct Subcommand {
  std::string_view name;  ///< in lower case
  int arity = 0;          ///< like Command::arity; includes the command and subcommand names
};

/// Returns the name of the subcommand, which is the command's second word. If there is nothing to
/// execute, the error value holds the reply for the client: an error message or the HELP text.
[[nodiscard]] std::expected<std::string_view, Bytes> choose_subcommand(
    const Command& command, Words words, std::initializer_list<Subcommand> known);

}  // namespace coterie::redis
