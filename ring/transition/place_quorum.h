#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "ring/stage.h"
#include "ring/transition/configuration.h"

namespace coterie::transition {

/// A set of owners as a bit mask. Bit i stands for the node at index i of Epoch::holders(). For a
/// write, Quorum::targets() uses the same order.
using Places = std::uint32_t;

/// How many of the old and of the new owners must answer. The numbers differ only in a resize.
struct Needed {
  std::uint32_t of_old = 0;
  std::uint32_t of_new = 0;

  [[nodiscard]] std::uint32_t of_readers(Stage stage) const {
    return stage == Stage::cut_over ? of_new : of_old;
  }
  [[nodiscard]] bool is_below(Needed other) const {
    return of_old < other.of_old || of_new < other.of_new;
  }
};

/// The old and the new owners of a partition, as bit masks.
struct Groups {
  Stage stage = Stage::stable;
  Places old_owners = 0;
  Places new_owners = 0;  ///< the owners after the change; 0 if the owners are not changing

  [[nodiscard]] Places readers() const {
    return stage == Stage::cut_over ? new_owners : old_owners;
  }
};

[[nodiscard]] Groups groups_of(const Configuration& configuration);

/// A faster, copyable variant of `Quorum` that uses bit masks instead of node ids.
class PlaceQuorum {
 public:
  PlaceQuorum() = default;
  /// The quorum requires `needed.of_old` answers from the owners in `first`, and `needed.of_new`
  /// from those in `second`. Pass 0 as `second` if there is only one group of owners.
  PlaceQuorum(Needed needed, Places first, Places second)
      : needed_(needed), first_(first), second_(second) {}
  [[nodiscard]] static PlaceQuorum of_write(const Groups& groups, Needed w) {
    return {w, groups.old_owners, groups.new_owners};
  }
  [[nodiscard]] static PlaceQuorum of_read(const Groups& groups, std::uint32_t r) {
    return {{r, r}, groups.readers(), 0};
  }

  /// Lets a fallback's answer count in place of an owner's, in each group (old or new owners) that
  /// includes that owner. `place` is the fallback's bit index, and `owner` is the owner's.
  void add_stand_in(std::size_t place, std::size_t owner) {
    first_ |= (first_ >> owner & 1) << place;
    second_ |= (second_ >> owner & 1) << place;
  }

  /// Returns how many owners have answered. If the quorum needs both old and new owners, it counts
  /// them separately and returns the smaller number.
  [[nodiscard]] std::uint32_t held(Places answered) const {
    const auto of_first = static_cast<std::uint32_t>(std::popcount(answered & first_));
    if (second_ == 0) return of_first;
    return std::min(of_first, static_cast<std::uint32_t>(std::popcount(answered & second_)));
  }
  [[nodiscard]] bool is_reached(Places answered) const {
#ifdef COTERIE_PLANT_W_PLUS_PENDING  // a bug planted on purpose, which a test must find
    const auto pending = static_cast<std::uint32_t>(std::popcount(second_ & ~first_));
    return static_cast<std::uint32_t>(std::popcount(answered & (first_ | second_))) >=
           needed_.of_old + pending;
#else
    return has(needed_.of_old, answered & first_) &&
           (second_ == 0 || has(needed_.of_new, answered & second_));
#endif
  }
  [[nodiscard]] bool is_reachable_without(Places lost) const {
    return spare(~lost) >= 0;
  }
  /// Returns how many answers can be removed from `answered`, in the worst case, without losing the
  /// quorum. A negative result says how many more answers are needed.
  [[nodiscard]] int spare(Places answered) const {
    const int of_first = std::popcount(answered & first_) - static_cast<int>(needed_.of_old);
    if (second_ == 0) return of_first;
    return std::min(of_first, std::popcount(answered & second_) - static_cast<int>(needed_.of_new));
  }
  /// Returns a bit mask of the owners whose group (the old or the new owners) has too few answers
  /// for the quorum.
  [[nodiscard]] Places lacking(Places answered) const {
    return (has(needed_.of_old, answered & first_) ? 0 : first_) |
           (has(needed_.of_new, answered & second_) ? 0 : second_);
  }

 private:
  /// Returns true if at least `needed` bits are set. It avoids std::popcount, which is a slow
  /// function call in builds without the processor's popcount instruction.
  [[nodiscard]] static bool has(std::uint32_t needed, Places places) {
    for (std::uint32_t more = needed; more > 1; --more) places &= places - 1;
    return places != 0;
  }

  Needed needed_;
  Places first_ = 0;
  Places second_ = 0;
};

}  // namespace coterie::transition
