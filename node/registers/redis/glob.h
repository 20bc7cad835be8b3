#pragma once

#include "base/bytes.h"

namespace coterie::redis {

/// Returns true if the whole text matches a pattern such as "user:*", "h?llo" or "[^a-c]\*". Both
/// may hold any bytes. The time is linear in the text: a comparison that needs more steps than
/// base/redis_limits.h allows ends as a mismatch.
[[nodiscard]] bool matches(BytesView pattern, BytesView text);

}  // namespace coterie::redis
