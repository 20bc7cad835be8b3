#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/formats/request.h"
#include "node/registers/draft.h"

namespace coterie::redis {

/// Executes the commands of a Request on a register. This is the register function "redis"
/// (node/registers/functions.h). With `cpu_clock`, a script may exceed its limit in one run and not
/// in another. That is safe, because the register remembers the answer of the run that counts.
[[nodiscard]] Result<Bytes> run(registers::Draft& draft, BytesView arguments,
                                CpuClock cpu_clock = nullptr,
                                lua::Interpreter* interpreter = nullptr);

}  // namespace coterie::redis
