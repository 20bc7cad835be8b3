#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/ids.h"

namespace coterie {

/// Returns the place of a partition key on the ring. This is the XXH3-64 hash of the bucket id
/// (u32, little-endian) and the partition key, with the cluster's hash seed. The sort key does not
/// matter. This function can never change, because keys on disk begin with the token.
[[nodiscard]] Token token_of(BucketId bucket, BytesView partition_key, std::uint64_t cluster_seed);

/// Returns the hash slot of a key: its CRC-16 (XMODEM) modulo 16,384. If there is text between
/// the first "{" and the next "}", only this text is hashed.
[[nodiscard]] std::uint16_t slot_of(BytesView partition_key);

/// Returns a partition key's token in a linearizable bucket: 14 bits from slot_of(), followed by
/// the first 50 bits from token_of(). So all keys in a slot have the same owners, and clients
/// that route by slot can find them. Like token_of(), this function can never change.
[[nodiscard]] Token slotted_token_of(BucketId bucket, BytesView partition_key,
                                     std::uint64_t cluster_seed);

/// Returns the partition that holds `token`, which is given by the token's top bits. `partitions`
/// must be a power of two in the supported range, or check() fails. The partition count of an
/// `Epoch` is always valid.
[[nodiscard]] PartitionId partition_of(Token token, std::uint32_t partitions);

/// A range of tokens. Both ends are included, because the last token of the ring has no successor.
struct TokenRange {
  Token first;
  Token last;

  constexpr auto operator<=>(const TokenRange&) const = default;
  [[nodiscard]] constexpr bool contains(Token token) const {
    return first <= token && token <= last;
  }
};

/// Returns the tokens of a partition. `partition` must be less than `partitions`.
[[nodiscard]] TokenRange bounds_of(PartitionId partition, std::uint32_t partitions);

}  // namespace coterie
