#pragma once

#include <optional>

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// Returns an error with the reason and the remedy if a merging database does not serve this call.
[[nodiscard]] std::optional<Bytes> refusal_when_merging(const Command& command, Words words);
/// Returns the error for a transaction that names a second key.
[[nodiscard]] Bytes refusal_of_several_keys();

}  // namespace coterie::redis
