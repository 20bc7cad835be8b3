#pragma once

#include <optional>

#include "redis_formats/dump/dumped.h"
#include "tools/coterie/moving/server.h"

namespace coterie::tool {

/// Reads a value from Coterie without DUMP, which refuses large values and eventual databases.
/// Returns nullopt if the key is gone. Errors: `refused` if only this key cannot be read, and those
/// of Server.
[[nodiscard]] Result<std::optional<redis::Dumped>> read_in_parts(Server& server, const Bytes& key);

}  // namespace coterie::tool
