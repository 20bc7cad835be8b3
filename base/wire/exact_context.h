#pragma once

#include "base/bytes.h"

namespace coterie::wire {

/// Eviction and range deletes put this byte before the context of a delete; no context begins with
/// it. The delete is then refused if the key has a newer value, and it loses against a newer value
/// that arrives later.
inline constexpr BytesView exact_context_mark = "\xff";

}  // namespace coterie::wire
