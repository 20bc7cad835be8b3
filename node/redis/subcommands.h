#pragma once

#include <initializer_list>
#include <string_view>

#include "node/redis/context.h"

namespace coterie::redis {

struct Subcommand {
  std::string_view name;  ///< in lower case
  int arity = 0;          ///< as in Command; it counts all words
};

/// Returns the name of the subcommand in the second word. If there is nothing to execute, the error
/// value holds the answer for the client: a refusal, or the text of HELP.
[[nodiscard]] std::expected<std::string_view, Bytes> choose_subcommand(
    const Command& command, Words words, std::initializer_list<Subcommand> known);

}  // namespace coterie::redis
