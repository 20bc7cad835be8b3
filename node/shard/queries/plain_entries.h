#pragma once

#include <span>

#include "base/error.h"
#include "ring/bucket.h"
#include "storage/table/table.h"

namespace coterie::queries {

/// Call this before a store gets its first key for encryption. The store encrypts no entries of
/// indexes. So this function refuses if an index of `buckets` has readable terms that the operator
/// has not allowed, and it erases what is left of such indexes that were dropped. The store's
/// conversion then removes their traces. Errors: invalid_argument, and those of the table.
[[nodiscard]] Result<void> clear_plain_entries(Table& table, std::span<const Bucket> buckets);

/// Returns true if the key is an entry of an index that is in none of `buckets`. After a crash, the
/// log may hold such entries, and clear_plain_entries() does not see them.
[[nodiscard]] bool is_dropped_entry(Space space, BytesView key, std::span<const Bucket> buckets);

}  // namespace coterie::queries
