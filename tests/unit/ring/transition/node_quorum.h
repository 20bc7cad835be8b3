#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "base/check.h"
#include "base/ids.h"
#include "ring/transition/configuration.h"
#include "ring/transition/place_quorum.h"

namespace coterie::transition {

/// A PlaceQuorum that takes node ids, which are easier to read in tests. It points into the
/// configuration's owner lists, which must outlive it.
class Quorum {
 public:
  [[nodiscard]] static Quorum of_write(const Configuration& configuration, Needed w) {
    check(w.of_old >= 1 && w.of_old <= configuration.old_owners.size(),
          "W is from 1 to the number of owners");
    if (!configuration.is_changing()) return {w, configuration.old_owners, {}};
    return {w, configuration.old_owners, configuration.new_owners};
  }
  [[nodiscard]] static Quorum of_write(const Configuration& configuration, std::uint32_t w) {
    return of_write(configuration, {w, w});
  }
  [[nodiscard]] static Quorum of_read(const Configuration& configuration, std::uint32_t r) {
    const bool is_of_new = configuration.stage == Stage::cut_over;
    const auto readers = is_of_new ? configuration.new_owners : configuration.old_owners;
    check(r >= 1 && r <= readers.size(), "R is from 1 to the number of owners");
    return {{r, r}, readers, {}};
  }

  /// Returns the owners that must be asked, without duplicates. The old owners come first.
  [[nodiscard]] std::vector<NodeId> targets() const {
    std::vector<NodeId> out(first_.begin(), first_.end());
    for (const NodeId node : second_) {
      if (std::ranges::count(first_, node) == 0) out.push_back(node);
    }
    return out;
  }
  /// Ignores nodes that are not in targets().
  [[nodiscard]] bool is_reached(std::span<const NodeId> answered) const {
    return by_place().is_reached(places(answered));
  }
  [[nodiscard]] bool is_reachable_without(std::span<const NodeId> lost) const {
    return by_place().is_reachable_without(places(lost));
  }
  [[nodiscard]] bool is_joint() const { return !second_.empty(); }

 private:
  Quorum(Needed needed, std::span<const NodeId> first, std::span<const NodeId> second)
      : needed_(needed), first_(first), second_(second) {}

  [[nodiscard]] PlaceQuorum by_place() const { return {needed_, places(first_), places(second_)}; }
  /// A node of both groups has only its place in the first.
  [[nodiscard]] Places places(std::span<const NodeId> nodes) const {
    Places out = 0;
    for (const NodeId node : nodes) {
      auto place = std::ranges::find(first_, node) - first_.begin();
      if (place == std::ssize(first_)) place += std::ranges::find(second_, node) - second_.begin();
      if (place < std::ssize(first_) + std::ssize(second_)) out |= Places{1} << place;
    }
    return out;
  }

  Needed needed_;
  std::span<const NodeId> first_;
  std::span<const NodeId> second_;  // the new owners, for a write during a change of owners
};

}  // namespace coterie::transition
