#pragma once

#include "base/bytes.h"

/// Maps Redis keys to registers. The mapping must never change, or existing data could no longer be
/// found.
namespace coterie::redis {

/// In an atomic Redis database, all keys use this partition key and so share one register.
inline constexpr BytesView atomic_partition_key = "{atomic}";
/// The register with the scripts and functions. No Redis key has this partition key.
inline constexpr BytesView catalog_partition_key = "{catalog}";

/// Returns the key's hash tag: the text between the first "{" and the next "}", or the whole key if
/// that text is missing or empty. Keys with the same tag are stored in the same register.
[[nodiscard]] BytesView tag_of(BytesView key);

/// Returns the partition key for a Redis key in a non-atomic database. This is normally the key's
/// hash tag (see tag_of()). A tag that is empty or too long is replaced by a short string made from
/// its Redis hash slot and its hash.
[[nodiscard]] Bytes partition_key_of(BytesView key);
/// The same without a copy. The result points into `key` or into `buffer`.
[[nodiscard]] BytesView partition_key_of(BytesView key, Bytes& buffer);

}  // namespace coterie::redis
