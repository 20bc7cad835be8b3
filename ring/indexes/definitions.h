#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "base/error.h"
#include "ring/bucket.h"
#include "ring/epoch.h"

/// Finds, checks, adds and drops the definitions of indexes, which each epoch stores with its
/// buckets. `next` is a draft of the next epoch, as in bucket_entries.h.
namespace coterie {

/// Returns true if one of the buckets has an index. Older builds refuse such an epoch.
[[nodiscard]] inline bool has_indexes(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, [](const Bucket& each) { return !each.indexes.empty(); });
}

/// Returns true if one of the buckets has an index that needs an epoch of format 15.
[[nodiscard]] inline bool has_exact_indexes(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, [](const Bucket& each) {
    return std::ranges::any_of(each.indexes, &Index::has_exact_entries);
  });
}

[[nodiscard]] inline bool has_linearizable_indexes(std::span<const Bucket> buckets) {
  return std::ranges::any_of(
      buckets, [](const Bucket& each) { return each.is_linearizable() && !each.indexes.empty(); });
}

/// Returns the bucket's index with this name. Errors: `invalid_argument`, which names the indexes
/// that exist.
[[nodiscard]] Result<const Index*> find_index(const Bucket& bucket, std::string_view name);

/// Checks the names and fields of a bucket's indexes, and that the bucket may have any. Errors:
/// `invalid_argument`.
[[nodiscard]] Result<void> check_indexes(const Bucket& bucket);

/// Adds an index, and assigns it an id. If the same index exists, it stays; only the form `shown`
/// replaces the form `plain`. Errors: `unknown_bucket`, `invalid_argument`; `refused` if another
/// index has the name, or if there are too many indexes.
[[nodiscard]] Result<void> create_index(EpochContents& next, std::string_view bucket, Index index);

/// Errors: `unknown_bucket`, `invalid_argument`.
[[nodiscard]] Result<void> drop_index(EpochContents& next, std::string_view bucket,
                                      std::string_view name);

}  // namespace coterie
