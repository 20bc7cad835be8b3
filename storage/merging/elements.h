#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "storage/records/record.h"

namespace coterie::merging {

/// The values of these two enums are stored (docs/reference/storage-formats.md).
enum class ElementKind : std::uint8_t {
  text = 0,
  member = 1,
  expiry = 2,  ///< the time is the sibling's `expires_ms`; 0 says that the key does not expire
  // The other kinds make up counters. Their siblings have `is_delete`, which shows in an outline.
  share = 3,
  cancel = 4,
  seal = 5,
  unknown = 15,  ///< reads ignore such an element, and removing the key drops it
};
enum class Scope : std::uint8_t { key = 0, set = 1, map = 2, expiry = 3, unknown = 15 };

/// Says what an element belongs to: the key's own text or counter, a member, a field, or the
/// expiry.
struct Slot {
  Scope scope = Scope::key;
  BytesView name = {};

  auto operator<=>(const Slot&) const = default;
};

/// A sibling of a merging bucket. It points into the sibling.
struct Element {
  const Sibling* sibling = nullptr;
  Slot slot;
  ElementKind kind = ElementKind::unknown;
  BytesView body = {};

  /// Returns true if the element gives its slot a value.
  [[nodiscard]] bool is_value() const {
    return kind == ElementKind::text || kind == ElementKind::member || kind == ElementKind::share;
  }
};

[[nodiscard]] constexpr bool is_of_counter(ElementKind kind) {
  return kind == ElementKind::share || kind == ElementKind::cancel || kind == ElementKind::seal;
}

[[nodiscard]] Element element_of(const Sibling& sibling);
/// Returns the value of an element's sibling.
[[nodiscard]] Bytes encode_element(const Slot& slot, ElementKind kind, BytesView body);

/// One actor's additions may exceed 64 bits, although the counter does not.
__extension__ using Total = __int128;

/// The body of a share or a cancel.
struct Tally {
  /// The dot of the chain's first share. The chain that a fold begins has the dot of its seal.
  Dot chain;
  std::uint64_t step = 0;
  Total total = 0;
};
[[nodiscard]] Bytes encode_tally(const Tally& tally);
/// `element` must be a share or a cancel.
[[nodiscard]] Tally tally_of(const Element& element);

/// The body of a seal lists its chains in ascending order.
[[nodiscard]] Bytes encode_chains(std::span<const Dot> chains);
[[nodiscard]] std::vector<Dot> chains_of(const Element& seal);

}  // namespace coterie::merging
