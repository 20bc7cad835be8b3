#pragma once

#include "base/bytes.h"
#include "redis_formats/dump/dumped.h"

/// Puts a collection or a long string together from the elements that a register stores
/// (redis_formats/records.h).
namespace coterie::redis {

/// Adds an element to `collection`, whose type must be set. The elements must come in the order of
/// their keys. Returns false if this element and all later ones only index the earlier ones.
bool add_stored_element(Dumped& collection, BytesView key, BytesView value);

/// Returns false for a value that Redis would not load. Redis commands store no such value, but an
/// unfinished import of records can.
[[nodiscard]] bool is_loadable(const Dumped& value);

}  // namespace coterie::redis
