#pragma once

#include <algorithm>
#include <cstddef>
#include <span>

#include "ring/bucket.h"

namespace coterie {

/// Returns true if one of the buckets is linearizable. Older builds refuse an epoch with such a
/// bucket (base/wire/feature_bits.h).
[[nodiscard]] inline bool has_linearizable(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, &Bucket::is_linearizable);
}

/// Returns true if one of the buckets has the settings of a database. Older builds refuse such an
/// epoch, too.
[[nodiscard]] inline bool has_database_settings(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, &Bucket::has_database_settings);
}

/// Returns true if one of the buckets is compressed. Older builds refuse such an epoch, too.
[[nodiscard]] inline bool has_compression(std::span<const Bucket> buckets) {
  return std::ranges::any_of(
      buckets, [](const Bucket& bucket) { return bucket.compression != Compression::none; });
}

/// Returns true if one of the buckets has the quorum `local` or `each`.
[[nodiscard]] inline bool has_site_quorums(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, &Bucket::has_site_quorums);
}

/// Returns the bucket that is the database `number`, or null if there is none.
[[nodiscard]] inline const Bucket* bucket_of_database(std::span<const Bucket> buckets,
                                                      std::size_t number) {
  for (const Bucket& bucket : buckets) {
    if (bucket.database_number == number && !bucket.is_staging()) return &bucket;
  }
  return nullptr;
}

}  // namespace coterie
