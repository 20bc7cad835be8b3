#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/ids.h"
#include "storage/records/key.h"

namespace coterie {

/// Divides each partition of a ring into equal *slices* of tokens.
class RingSlices {
 public:
  /// A partition has at most 2^8 slices, and the ring at most 2^18.
  static constexpr int partition_slice_bits = 8;
  static constexpr int ring_slice_bits = 18;

  explicit RingSlices(std::uint32_t partitions = 1)
      : partitions_(partitions),
        bits_(std::min(partition_slice_bits, ring_slice_bits - std::countr_zero(partitions))),
        token_shift_(64 - std::countr_zero(partitions) - bits_) {}

  struct Place {
    PartitionId partition;
    std::size_t slice = 0;
  };
  /// `key` must begin with a whole token.
  [[nodiscard]] Place place_of(BytesView key) const {
    return place_of(Token{ByteReader(key).u64_sorted()});
  }
  [[nodiscard]] Place place_of(Token token) const {
    const std::uint64_t in_ring = token.value >> token_shift_;
    return {PartitionId{static_cast<std::uint32_t>(in_ring >> bits_)}, in_ring & (count() - 1)};
  }
  /// Returns the number of slices in a partition.
  [[nodiscard]] std::size_t count() const { return std::size_t{1} << bits_; }
  /// `key` must not lie before the partition. The result is at most count().
  [[nodiscard]] std::size_t slice_of(PartitionId partition, BytesView key) const {
    const Place place = place_of(token_of_bound(key));
    return place.partition == partition ? place.slice : count();
  }
  /// Returns an empty key for the end of the ring.
  [[nodiscard]] Bytes start_of(PartitionId partition, std::size_t slice) const {
    const std::uint64_t in_ring = (std::uint64_t{partition.value} << bits_) + slice;
    Bytes out;
    if (in_ring >> bits_ < partitions_) ByteWriter(out).u64_sorted(in_ring << token_shift_);
    return out;
  }

 private:
  std::uint32_t partitions_;
  int bits_;
  int token_shift_;  // turns a token into the number of its slice in the ring
};

}  // namespace coterie
