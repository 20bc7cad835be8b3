#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/limits.h"
#include "base/policy.h"
#include "ring/stage.h"
#include "ring/transition/configuration.h"

namespace coterie::transition {

/// A set of owners as a bit mask. Bit i stands for the node at index i of Epoch::holders().
using Places = std::uint32_t;

/// How many of the old and of the new owners must answer, and in which sites these must include a
/// majority. The numbers differ only in a resize.
struct Needed {
  std::uint32_t of_old = 0;
  std::uint32_t of_new = 0;
  SiteQuorum sites = SiteQuorum::none;

  [[nodiscard]] std::uint32_t of_readers(Stage stage) const {
    return stage == Stage::cut_over ? of_new : of_old;
  }
  [[nodiscard]] bool is_below(Needed other) const {
    return of_old < other.of_old || of_new < other.of_new || sites < other.sites;
  }
  /// Returns the least quorum that is below neither this one nor `other`.
  [[nodiscard]] Needed and_also(Needed other) const {
    return {std::max(of_old, other.of_old), std::max(of_new, other.of_new),
            std::max(sites, other.sites)};
  }
};

/// The old or the new owners of a partition, divided by site.
struct SiteGroups {
  std::array<Places, limits::sites_most> owners{};
  std::uint8_t count = 0;  ///< 0 if these owners have no sites
  std::uint8_t own = 0;    ///< the index of the coordinator's site, or `count` if it is not there

  /// Returns the owners of each site in which a request needs a majority. If the coordinator's site
  /// is being added or taken away, it has no owners in one of the groups. There, `local` is `each`.
  [[nodiscard]] std::span<const Places> asked_by(SiteQuorum sites) const {
    if (sites == SiteQuorum::local && own < count) return {&owners[own], 1};
    return {owners.data(), sites == SiteQuorum::none ? std::size_t{0} : count};
  }
  [[nodiscard]] Places near() const { return own < count ? owners[own] : 0; }
  [[nodiscard]] Places far() const {
    Places out = 0;
    for (const Places site : asked_by(SiteQuorum::each)) out |= site;
    return out & ~near();
  }
  [[nodiscard]] Places beside(std::size_t place) const {
    for (const Places site : asked_by(SiteQuorum::each)) {
      if ((site >> place & 1) != 0) return site;
    }
    return 0;
  }

  auto operator<=>(const SiteGroups&) const = default;
};

/// The old and the new owners of a partition, as bit masks.
struct Groups {
  Stage stage = Stage::stable;
  Places old_owners = 0;
  Places new_owners = 0;  ///< the owners after the change; 0 if the owners are not changing
  SiteGroups old_sites = {};
  SiteGroups new_sites = {};

  [[nodiscard]] Places readers() const {
    return stage == Stage::cut_over ? new_owners : old_owners;
  }
  [[nodiscard]] const SiteGroups& reading_sites() const {
    return stage == Stage::cut_over ? new_sites : old_sites;
  }
  /// Returns the owners in other sites than the coordinator's.
  [[nodiscard]] Places far() const { return old_sites.far() | new_sites.far(); }
  /// Returns the owners in the same site as the owner at `place`.
  [[nodiscard]] Places beside(std::size_t place) const {
    return old_sites.beside(place) | new_sites.beside(place);
  }
  /// Returns the quorum `local` or `each`, with the fewest owners that can form it. Owners without
  /// sites count as one site.
  [[nodiscard]] Needed needed_for(SiteQuorum sites) const;
  /// Returns the fewest owners that include a majority in each site, whichever owners they are.
  [[nodiscard]] Needed sure_of_each() const;
};

/// `own_site` is the site of the coordinator.
[[nodiscard]] Groups groups_of(const Configuration& configuration, std::string_view own_site = {});

[[nodiscard]] inline std::uint32_t majority_among(Places owners) {
  return static_cast<std::uint32_t>(std::popcount(owners)) / 2 + 1;
}

/// Determines which owners must answer a request in a partition's current configuration. Normally
/// the owners form one group. During a change of owners, a write may need two groups, the old
/// owners and the new, and enough of each group must answer. An owner in both groups counts for
/// both. So if the groups differ by one owner, a request needs at most one extra answer. (etcd's
/// raft counts joint configurations the same way, in quorum/joint.go. Other stores require W plus
/// the number of pending owners, which rejects some safe writes.)
class PlaceQuorum {
 public:
  PlaceQuorum() = default;
  /// The quorum requires `needed.of_old` answers from the owners in `first`, and `needed.of_new`
  /// from those in `second`. Pass 0 as `second` if there is only one group of owners.
  PlaceQuorum(Needed needed, Places first, Places second)
      : needed_(needed), first_(first), second_(second) {}
  [[nodiscard]] static PlaceQuorum of_write(const Groups& groups, Needed w) {
    PlaceQuorum out(w, groups.old_owners, groups.new_owners);
    out.need_majorities(groups.old_sites.asked_by(w.sites));
    if (groups.new_owners != 0) out.need_majorities(groups.new_sites.asked_by(w.sites));
    return out;
  }
  /// Returns a majority of the old owners and a majority of the new ones.
  [[nodiscard]] static PlaceQuorum of_register(const Groups& groups) {
    return of_write(groups, {majority_among(groups.old_owners), majority_among(groups.new_owners)});
  }
  [[nodiscard]] static PlaceQuorum of_read(const Groups& groups, std::uint32_t r,
                                           SiteQuorum sites = SiteQuorum::none) {
    PlaceQuorum out({r, r}, groups.readers(), 0);
    out.need_majorities(groups.reading_sites().asked_by(sites));
    return out;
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
    if (!has(needed_.of_old, answered & first_)) return false;
    return (second_ == 0 && site_count_ == 0) || has_other_groups(answered);
  }
  [[nodiscard]] bool is_reachable_without(Places lost) const { return spare(~lost) >= 0; }
  /// Returns how many answers can be removed from `answered`, in the worst case, without losing the
  /// quorum. A negative result says how many more answers are needed.
  [[nodiscard]] int spare(Places answered) const {
    const auto over = [answered](Places owners, std::uint32_t needed) {
      return std::popcount(answered & owners) - static_cast<int>(needed);
    };
    int out = over(first_, needed_.of_old);
    if (second_ != 0) out = std::min(out, over(second_, needed_.of_new));
    for (const Places site : sites()) out = std::min(out, over(site, majority_among(site)));
    return out;
  }
  /// Returns a bit mask of the owners whose group (the old or the new owners) has too few answers
  /// for the quorum.
  [[nodiscard]] Places lacking(Places answered) const {
    return (has(needed_.of_old, answered & first_) ? 0 : first_) |
           (has(needed_.of_new, answered & second_) ? 0 : second_);
  }
  /// Returns the owners that are worth asking next. While a site lacks its majority, these are only
  /// the owners in such sites.
  [[nodiscard]] Places worth_asking(Places answered) const {
    const Places in_sites = lacking_in_sites(answered);
    return in_sites != 0 ? in_sites : ~Places{0};
  }
  [[nodiscard]] bool counts_sites() const { return site_count_ != 0; }

 private:
  /// Returns true if `answered` has enough of the second group, and a majority in each site.
  [[nodiscard]] bool has_other_groups(Places answered) const;
  [[nodiscard]] std::span<const Places> sites() const { return {sites_.data(), site_count_}; }
  void need_majorities(std::span<const Places> sites) {
    for (const Places site : sites) sites_[site_count_++] = site;
  }
  [[nodiscard]] Places lacking_in_sites(Places answered) const {
    Places out = 0;
    for (const Places site : sites()) out |= has(majority_among(site), answered & site) ? 0 : site;
    return out;
  }

  /// Returns true if at least `needed` bits are set. It avoids std::popcount, which is a slow
  /// function call in builds without the processor's popcount instruction.
  [[nodiscard]] static bool has(std::uint32_t needed, Places places) {
    for (std::uint32_t more = needed; more > 1; --more) places &= places - 1;
    return places != 0;
  }

  Needed needed_;
  Places first_ = 0;
  Places second_ = 0;
  // The quorum also needs a majority in each of these groups of owners.
  std::uint8_t site_count_ = 0;
  std::array<Places, 2 * limits::sites_most> sites_{};
};

}  // namespace coterie::transition
