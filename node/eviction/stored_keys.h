#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/ids.h"
#include "base/wire/messages.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/records.h"
#include "ring/bucket.h"
#include "storage/records/key.h"
#include "storage/records/record_counts.h"

/// What counts as a key of a bucket. In this folder, a key is named by its stored key
/// (storage/records/key.h). In a linearizable bucket, the sort key within the register follows.
namespace coterie::eviction {

[[nodiscard]] inline Token token_in(BytesView key) {
  return Token{ByteReader(key).u64_sorted()};
}

/// Unlike decode_key(), this takes sort keys of any length. Malformed bytes give empty parts.
[[nodiscard]] inline wire::Key name_in(BytesView key) {
  ByteReader reader(key);
  (void)reader.u64_sorted();
  return {.bucket = BucketId{reader.u32_sorted()},
          .partition_key = reader.raw(reader.u16_sorted()),
          .sort_key = reader.raw(reader.left())};
}

/// Returns true if the bucket's keys are the heads of Redis keys. Its other records are not
/// evicted.
[[nodiscard]] inline bool has_redis_heads(const Bucket& bucket) {
  return bucket.key_layout != KeyLayout::none;
}

/// Returns false for the Redis catalog and for the elements of collections.
[[nodiscard]] inline bool may_be_key(const Bucket& bucket, BytesView partition_key,
                                     BytesView sort_key) {
  if (bucket.is_linearizable() && partition_key == redis::catalog_partition_key) return false;
  return !has_redis_heads(bucket) || sort_key.starts_with(redis::key_mark);
}

[[nodiscard]] inline std::uint64_t keys_in(const RecordCounts& counts, const Bucket& bucket) {
  return has_redis_heads(bucket) ? counts.heads : counts.records;
}

/// Returns the number of keys that the bucket's policy may evict.
[[nodiscard]] inline std::uint64_t candidates_in(const RecordCounts& counts, const Bucket& bucket) {
  if (bucket.eviction != Eviction::expiring) return keys_in(counts, bucket);
  return has_redis_heads(bucket) ? counts.expiring_heads : counts.expiring_records;
}

}  // namespace coterie::eviction
