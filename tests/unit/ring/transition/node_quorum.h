#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/ids.h"
#include "ring/transition/configuration.h"
#include "ring/transition/place_quorum.h"

namespace coterie::transition {

/// A PlaceQuorum that takes node ids, which are easier to read in tests. It only converts ids to
/// places, and leaves all rules to the product. The configuration's owner lists must outlive it.
class Quorum {
 public:
  [[nodiscard]] static Quorum of_write(const Configuration& configuration, Needed w) {
    check(w.of_old >= 1 && w.of_old <= configuration.old_owners.size(),
          "W is from 1 to the number of owners");
    return {configuration, w, false};
  }
  [[nodiscard]] static Quorum of_write(const Configuration& configuration, std::uint32_t w) {
    return of_write(configuration, {w, w});
  }
  [[nodiscard]] static Quorum of_read(const Configuration& configuration, std::uint32_t r) {
    return {configuration, {r, r}, true};
  }

  /// Returns the old and the new owners, in the order of Epoch::holders(). A write goes to all.
  [[nodiscard]] std::vector<NodeId> targets() const {
    std::vector<NodeId> out;
    out.reserve(configuration_.old_owners.size() + configuration_.new_owners.size());
    for_each_target([&out](NodeId node) { out.push_back(node); });
    return out;
  }
  /// Ignores nodes that are not in targets().
  [[nodiscard]] bool is_reached(std::span<const NodeId> answered) const {
    return by_place().is_reached(places(answered));
  }
  [[nodiscard]] bool is_reachable_without(std::span<const NodeId> lost) const {
    return by_place().is_reachable_without(places(lost));
  }

 private:
  Quorum(const Configuration& configuration, Needed needed, bool is_read)
      : configuration_(configuration), needed_(needed), is_read_(is_read) {}

  [[nodiscard]] PlaceQuorum by_place() const {
    const Groups groups = groups_of(configuration_);
    if (!is_read_) return PlaceQuorum::of_write(groups, needed_);
    const std::uint32_t r = needed_.of_old;
    check(r >= 1 && std::cmp_less_equal(r, std::popcount(groups.readers())),
          "R is from 1 to the number of owners");
    return PlaceQuorum::of_read(groups, r);
  }
  /// Allocates nothing, because an explorer counts quorums in each of its states.
  void for_each_target(const auto& visit) const {
    for (const NodeId node : configuration_.old_owners) visit(node);
    for (const NodeId node : configuration_.new_owners) {
      if (std::ranges::count(configuration_.old_owners, node) == 0) visit(node);
    }
  }
  [[nodiscard]] Places places(std::span<const NodeId> nodes) const {
    Places out = 0;
    Places place = 1;
    for_each_target([&](NodeId node) {
      if (std::ranges::count(nodes, node) != 0) out |= place;
      place <<= 1;
    });
    return out;
  }

  Configuration configuration_;
  Needed needed_;
  bool is_read_;
};

}  // namespace coterie::transition
