#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/bytes.h"

namespace coterie {

/// Returns the first eight bytes of a key as a number. A shorter key is filled with zeros. If two
/// keys have different heads, the key with the lower head sorts first.
[[nodiscard, gnu::always_inline]] inline std::uint64_t key_head(BytesView key) {
  std::uint64_t head = 0;
  if (key.size() >= sizeof head) [[likely]] {
    std::memcpy(&head, key.data(), sizeof head);
    return std::endian::native == std::endian::little ? std::byteswap(head) : head;
  }
  for (std::size_t at = 0; at < key.size(); ++at) {
    head |= std::uint64_t{static_cast<unsigned char>(key[at])} << (56 - 8 * at);
  }
  return head;
}

/// Returns `left < right`. A record's key begins with a hash, so the heads nearly always decide.
[[nodiscard, gnu::always_inline]] inline bool is_key_below(BytesView left, BytesView right) {
  const std::uint64_t left_head = key_head(left);
  const std::uint64_t right_head = key_head(right);
  return left_head != right_head ? left_head < right_head : left.compare(right) < 0;
}

enum class ScanOrder : std::uint8_t { ascending, descending };

/// Returns true if a scan in this order reaches `left` before `right`.
template <ScanOrder order>
[[nodiscard, gnu::always_inline]] inline bool comes_before(BytesView left, BytesView right) {
  return order == ScanOrder::ascending ? is_key_below(left, right) : is_key_below(right, left);
}

}  // namespace coterie
