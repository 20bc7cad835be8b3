#pragma once

#include <bit>
#include <cstdint>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/error.h"
#include "base/ids.h"

namespace coterie {

/// The parts of a record's key. Nodes store and send a key as these bytes (docs/architecture.md,
/// Ring and placement):
///   token u64 | bucket u32 | partition key's length u16 | partition key | sort key
/// Numbers are big-endian, so that keys sort by token, bucket, partition key and sort key. The
/// records of one partition key lie together, ordered by sort key.
struct KeyParts {
  Token token;
  BucketId bucket;
  BytesView partition_key;
  BytesView sort_key;
};

inline constexpr std::size_t key_overhead_bytes = 14;

/// Returns the stored form of a key. Errors: invalid_argument if the partition key is empty,
/// too_large if the partition key and the sort key together exceed limits::key_bytes.
[[nodiscard]] Result<Bytes> encode_key(const KeyParts& parts);
/// Splits a stored key into its parts. They point into `key`. Errors: corrupt.
[[nodiscard]] Result<KeyParts> decode_key(BytesView key);

/// Returns the token with which `bound` begins. A shorter bound is padded with zeros.
[[nodiscard]] Token token_of_bound(BytesView bound);

/// Returns the partition of a stored key. `partitions` is their total number, a power of two.
[[nodiscard]] inline PartitionId partition_of_key(BytesView key, std::uint64_t partitions) {
  const int bits = std::countr_zero(partitions);
  const std::uint64_t token = ByteReader(key).u64_sorted();
  return PartitionId{bits == 0 ? 0 : static_cast<std::uint32_t>(token >> (64 - bits))};
}

/// Returns the id of the bucket in a stored key.
[[nodiscard]] inline BucketId bucket_of_key(BytesView key) {
  ByteReader reader(key);
  (void)reader.u64_sorted();
  return BucketId{reader.u32_sorted()};
}

/// A range of stored keys, from `from` up to but not including `to`.
struct KeyRange {
  Bytes from;
  Bytes to;  // empty if the range has no end
};
[[nodiscard]] KeyRange range_of(Token token, BucketId bucket, BytesView partition_key);
/// Returns the key range of one partition. `partitions` is the total number of partitions, a power
/// of two.
[[nodiscard]] KeyRange range_of(PartitionId partition, std::uint32_t partitions);

}  // namespace coterie
