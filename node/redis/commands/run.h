#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "node/redis/formats/request.h"
#include "node/registers/draft.h"

namespace coterie::redis {

/// Executes the commands of a Request on a register. This is the register function "redis"
/// (node/registers/functions.h).
[[nodiscard]] Result<Bytes> run(registers::Draft& draft, BytesView arguments);

}  // namespace coterie::redis
