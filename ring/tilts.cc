#include "ring/tilts.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

namespace coterie {
namespace {

std::uint64_t tilted_weight(const Member& member) {
  return std::uint64_t{member.weight} * (member.tilt == 0 ? even_tilt : member.tilt);
}

}  // namespace

bool is_tilted(std::span<const Member> members) {
  return std::ranges::any_of(members, [](const Member& member) { return member.tilt != 0; });
}

std::vector<PlacementNode> placement_nodes(std::span<const Member> members) {
  std::uint64_t heaviest = 0;
  for (const Member& member : members) heaviest = std::max(heaviest, tilted_weight(member));
  const std::uint64_t divisor =
      is_tilted(members) ? heaviest / placement_weight_most + 1 : even_tilt;
  std::vector<PlacementNode> out;
  for (const Member& member : members) {
    // A weight of 0 stays 0, so that the solver refuses it.
    const auto weight = static_cast<std::uint32_t>((tilted_weight(member) + divisor - 1) / divisor);
    out.push_back({.id = member.id, .zone = member.zone, .weight = weight});
  }
  return out;
}

std::vector<double> fair_shares(const SitePart& part) {
  // Shares are whole numbers of copies. With this many partitions, the rounding does not matter.
  constexpr std::uint32_t partitions = 1U << 24;
  std::vector<double> out;
  for (const LoadBounds& bounds : shares_of(part.nodes, partitions, part.replicas).loads) {
    out.push_back(std::max(1U, bounds.most) / (static_cast<double>(partitions) * part.replicas));
  }
  return out;
}

std::vector<SitePart> untilted_parts(std::span<const Member> members, const Ownership& ring) {
  std::vector<Member> plain(members.begin(), members.end());
  for (Member& member : plain) member.tilt = 0;
  return split_by_site(plain, ring);
}

void set_tilts(std::vector<Member>& members, const Ownership& ring) {
  // A member without partitions is left out. Otherwise the tilts of all others would rise, and it
  // would get less than its share later.
  const std::set<NodeId> owning(ring.owners.begin(), ring.owners.end());
  std::vector<Member> holders = members;
  std::erase_if(holders, [&owning](const Member& one) { return !owning.contains(one.id); });
  for (const SitePart& part : untilted_parts(holders, ring)) {
    std::map<NodeId, double> owned;
    for (const NodeId owner : part.owners) ++owned[owner];
    const std::vector<double> fair = fair_shares(part);
    for (std::size_t i = 0; i < fair.size(); ++i) {
      const NodeId node = part.nodes[i].id;
      const double tilt = owned[node] / (fair[i] * static_cast<double>(part.owners.size()));
      std::ranges::lower_bound(members, node, {}, &Member::id)->tilt =
          static_cast<std::uint32_t>(std::min<double>(std::round(tilt * even_tilt), tilt_most));
    }
  }
}

}  // namespace coterie
