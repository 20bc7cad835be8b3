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

/// Returns true if one of the buckets has Redis settings. Older builds refuse such an epoch, too.
[[nodiscard]] inline bool has_redis_settings(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, &Bucket::has_redis_settings);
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

/// Returns the bucket that is the Redis database `number`, or null if there is none.
[[nodiscard]] inline const Bucket* redis_database(std::span<const Bucket> buckets,
                                                  std::size_t number) {
  for (const Bucket& bucket : buckets) {
    if (bucket.redis_database == number && !bucket.is_staging()) return &bucket;
  }
  return nullptr;
}

}  // namespace coterie
