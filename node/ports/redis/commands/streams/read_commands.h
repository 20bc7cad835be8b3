#pragma once

#include <optional>
#include <vector>

#include "node/ports/redis/commands/command.h"

/// XREAD and XREADGROUP.
namespace coterie::redis {

void xread(Invocation& call);

/// Returns the streams that the command names, or nullopt if its words are malformed.
[[nodiscard]] std::optional<std::vector<BytesView>> keys_of_xread(Words words);
/// Returns the value of the option BLOCK, or nullopt if the command lacks it.
[[nodiscard]] std::optional<BytesView> block_option(Words words);

}  // namespace coterie::redis
