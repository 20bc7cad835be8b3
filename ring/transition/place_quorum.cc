#include "ring/transition/place_quorum.h"

#include <algorithm>
#include <array>
#include <bit>

#include "base/limits.h"
#include "base/planted.h"

namespace coterie::transition {
namespace {

/// Returns the positions of `nodes` in `targets`, as a set of bits.
Places places_of(std::span<const NodeId> targets, std::span<const NodeId> nodes) {
  Places out = 0;
  for (std::size_t place = 0; place < targets.size(); ++place) {
    if (std::ranges::count(nodes, targets[place]) != 0) out |= Places{1} << place;
  }
  return out;
}

/// Joins two lists of nodes, without duplicates. The nodes of the first list come first.
struct Union {
  Union(std::span<const NodeId> first, std::span<const NodeId> second) {
    for (const NodeId node : first) nodes[count++] = node;
    for (const NodeId node : second) {
      if (std::ranges::count(first, node) == 0) nodes[count++] = node;
    }
  }
  [[nodiscard]] std::span<const NodeId> all() const { return {nodes.data(), count}; }

  std::array<NodeId, 2 * limits::copies_most> nodes;
  std::size_t count = 0;
};

SiteGroups site_groups(const Union& all, std::span<const NodeId> owners,
                       std::span<const Site> sites, std::string_view own_site) {
  SiteGroups out;
  for (const Site& site : sites) {
    out.owners[out.count++] = places_of(all.all(), owners.first(site.copies));
    owners = owners.subspan(site.copies);
  }
  out.own =
      static_cast<std::uint8_t>(std::ranges::find(sites, own_site, &Site::name) - sites.begin());
  if (is_planted("first site for absent") && out.own == out.count) out.own = 0;
  return out;
}

/// Applies `count` to the old and to the new owners.
Needed for_both(const Groups& groups, SiteQuorum sites, const auto& count) {
  const auto of = [&](Places owners, const SiteGroups& by_site) -> std::uint32_t {
    return by_site.count == 0 ? majority_among(owners) : count(owners, by_site.asked_by(sites));
  };
  const std::uint32_t of_old = of(groups.old_owners, groups.old_sites);
  return {of_old, groups.new_owners == 0 ? of_old : of(groups.new_owners, groups.new_sites), sites};
}

}  // namespace

Needed Groups::needed_for(SiteQuorum sites) const {
  return for_both(*this, sites, [](Places /*owners*/, std::span<const Places> asked) {
    std::uint32_t out = 0;
    for (const Places site : asked) out += majority_among(site);
    return out;
  });
}

Needed Groups::sure_of_each() const {
  return for_both(*this, SiteQuorum::each, [](Places owners, std::span<const Places> asked) {
    std::uint32_t out = 0;
    for (const Places site : asked) {
      const auto elsewhere = static_cast<std::uint32_t>(std::popcount(owners & ~site));
      out = std::max(out, elsewhere + majority_among(site));
    }
    return out;
  });
}

bool PlaceQuorum::has_other_groups(Places answered) const {
  if (is_planted("w plus pending")) {
    const auto pending = static_cast<std::uint32_t>(std::popcount(second_ & ~first_));
    return has(needed_.of_old + pending, answered & (first_ | second_));
  }
  return (second_ == 0 || has(needed_.of_new, answered & second_)) &&
         lacking_in_sites(answered) == 0;
}

Groups groups_of(const Configuration& configuration, std::string_view own_site) {
  const Union both(configuration.old_owners, configuration.new_owners);
  return {
      .stage = configuration.stage,
      .old_owners = places_of(both.all(), configuration.old_owners),
      .new_owners = places_of(both.all(), configuration.new_owners),
      .old_sites = site_groups(both, configuration.old_owners, configuration.old_sites, own_site),
      .new_sites = site_groups(both, configuration.new_owners, configuration.new_sites, own_site)};
}

}  // namespace coterie::transition
