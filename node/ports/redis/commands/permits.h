#pragma once

#include "node/ports/redis/commands/command.h"

/// Permits say which keys of one database, and which channels, a user may use. They travel with a
/// request, because only the owner sees the commands that a script calls.
namespace coterie::redis {

struct Permit {
  BytesView prefix = {};
  bool writes = false;
  bool is_for_channels = false;
};

void append_permit(Bytes& permits, const Permit& permit);
/// Returns the error message for the client if the permits forbid the command, or an empty view if
/// they allow it. The caller must already have checked the number of arguments.
[[nodiscard]] BytesView denial(BytesView permits, const Command& command, Words words);

}  // namespace coterie::redis
