#pragma once

#include <span>

#include "base/error.h"
#include "ring/bucket.h"
#include "storage/table/table.h"

namespace coterie::queries {

/// Prepares a table for encryption. Call this before its store gets its first key.
///
/// The store never encrypts the entries of indexes, so their terms would stay readable on the disk.
/// This function fails if an index of `buckets` has readable terms, unless the operator has allowed
/// them. Otherwise it erases the entries of dropped indexes. Their bytes leave the disk when the
/// store rewrites its files to encrypt them. Errors: invalid_argument, and those of the table.
[[nodiscard]] Result<void> clear_plain_entries(Table& table, std::span<const Bucket> buckets);

/// Returns true if the key is an entry of a dropped index: one that no bucket in `buckets` has.
/// After a crash, such entries may still be in the log, where clear_plain_entries() misses them.
[[nodiscard]] bool is_dropped_entry(Space space, BytesView key, std::span<const Bucket> buckets);

}  // namespace coterie::queries
