#pragma once

#include "base/bytes.h"

/// Says in which register a Redis key lies. These rules can never change, because they decide where
/// the data is stored.
namespace coterie::redis {

/// The partition key of all keys in an atomic database.
inline constexpr BytesView atomic_partition_key = "{atomic}";

/// Returns the text between the first "{" and the next "}" if it is not empty, and otherwise the
/// whole key. Keys with the same tag lie in one register.
[[nodiscard]] BytesView tag_of(BytesView key);

/// Returns the partition key of a key in a database that is not atomic. This is the tag. If the tag
/// is empty or too long for the store, it is a short text with the tag's slot and hash.
[[nodiscard]] Bytes partition_key_of(BytesView key);

}  // namespace coterie::redis
