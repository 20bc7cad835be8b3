#pragma once

#include <cstdint>
#include <optional>

#include "base/small_vector.h"
#include "storage/merging/elements.h"

namespace coterie::merging {

/// The elements of one slot.
using Cell = SmallVector<Element, 4>;

/// One chain of a counter: its share and its cancel with the highest steps. A step of 0 says that
/// there is none.
struct Chain {
  Dot id;
  Tally share;
  Tally cancel;
  Timestamp written;  ///< the timestamp of the share
  bool is_sealed = false;

  [[nodiscard]] bool is_live() const { return share.step > cancel.step; }
  [[nodiscard]] const Tally& last() const { return is_live() ? share : cancel; }
  [[nodiscard]] Total value() const { return is_live() ? share.total - cancel.total : 0; }
};
using Chains = SmallVector<Chain, 4>;

/// Returns the chains that have a share or a cancel in the cell, in ascending order.
[[nodiscard]] Chains chains_in(const Cell& cell);

/// Returns the element of this kind with the greatest timestamp and dot, or null.
[[nodiscard]] const Element* newest(const Cell& cell, ElementKind kind);

/// Returns the value of a counter, or nullopt if the cell has no live chain. The counter begins at
/// the cell's text if that is a whole number.
[[nodiscard]] std::optional<Total> count_of(const Cell& cell, const Chains& chains);

/// Returns the elements that a removal with the context `seen` takes. They hold no addition that
/// the context lacks. Returns none if such an addition cannot be split from the others.
[[nodiscard]] Cell seen_part(const Cell& cell, const VersionVector& seen);

/// Concurrent additions can take a counter beyond 64 bits. It then shows the nearest limit.
[[nodiscard]] std::int64_t saturated(Total count);

}  // namespace coterie::merging
