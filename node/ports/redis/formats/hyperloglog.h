#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>

#include "base/bytes.h"

namespace coterie::redis {

/// Estimates the number of distinct elements (Flajolet et al. 2007). Its hash and its bytes are
/// those of Redis, so counters can move between the two and be merged.
class HyperLogLog {
 public:
  /// Adds the elements of a stored counter. The error is the text for the client.
  [[nodiscard]] std::expected<void, BytesView> merge(BytesView stored);
  /// Returns true if the counter has changed.
  bool add(BytesView element);
  [[nodiscard]] std::uint64_t count() const;
  [[nodiscard]] Bytes encode() const;

 private:
  static constexpr int index_bits = 14;
  static constexpr std::size_t slots = std::size_t{1} << index_bits;

  [[nodiscard]] bool merge_sparse(BytesView runs);
  [[nodiscard]] Bytes encode_sparse() const;

  // For each slot, the longest run of zeros in the hashes that fell into it, plus one.
  std::array<std::uint8_t, slots> ranks_{};
  bool is_dense_ = false;  // a counter that was dense once stays so
};

}  // namespace coterie::redis
