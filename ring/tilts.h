#pragma once

#include <span>
#include <vector>

#include "ring/epoch.h"
#include "ring/placement/shares.h"
#include "ring/sites.h"

/// The balancer gives a member with heavy partitions fewer of them. The member's tilt records that,
/// so that the next plan does not even out the numbers again.
namespace coterie {

[[nodiscard]] bool is_tilted(std::span<const Member> members);

/// Returns the members as the solver sees them, with each weight multiplied by its tilt.
[[nodiscard]] std::vector<PlacementNode> placement_nodes(std::span<const Member> members);

/// Returns each node's fair share of the site's copies, by weights and zones. The sum is 1.
[[nodiscard]] std::vector<double> fair_shares(const SitePart& part);

/// Like split_by_site(), but with the weights that operators have given, without tilts.
[[nodiscard]] std::vector<SitePart> untilted_parts(std::span<const Member> members,
                                                   const Ownership& ring);

/// Sets the tilts so that each member's share is the number of partitions that it has in `ring`. A
/// member without partitions keeps the tilt 0. `members` must be sorted by id.
void set_tilts(std::vector<Member>& members, const Ownership& ring);

}  // namespace coterie
