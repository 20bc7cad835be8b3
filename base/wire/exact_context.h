#pragma once

#include "base/bytes.h"

namespace coterie::wire {

/// Eviction and range deletes put this byte before the context of a delete; no context begins with
/// it. The delete is then refused if the key has a newer value, and it loses against a newer value
/// that arrives later.
inline constexpr BytesView exact_context_mark = "\xff";
/// This mark replaces the one above after a refusal, in an lww bucket. If the key has a newer
/// value, the delete stores that value at W owners instead. Older nodes refuse it as a malformed
/// context.
inline constexpr BytesView spreading_context_mark = "\xff\xff";

}  // namespace coterie::wire
