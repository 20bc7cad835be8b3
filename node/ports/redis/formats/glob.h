#pragma once

#include "base/bytes.h"

namespace coterie::redis {

/// Returns true if the whole of `text` matches a glob pattern such as "user:*", "h?llo" or
/// "[^a-c]\*". Both arguments may contain any bytes. To keep the running time linear in the length
/// of `text`, the function returns false once it exceeds the step limit in
/// base/limits/redis_limits.h.
[[nodiscard]] bool matches(BytesView pattern, BytesView text);

}  // namespace coterie::redis
