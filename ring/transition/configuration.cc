#include "ring/transition/configuration.h"

#include <algorithm>
#include "base/planted.h"

namespace coterie::transition {

std::vector<std::span<const NodeId>> by_site(std::span<const NodeId> owners,
                                             std::span<const Site> sites) {
  std::vector<std::span<const NodeId>> out;
  for (const Site& site : sites) {
    out.push_back(owners.first(site.copies));
    owners = owners.subspan(site.copies);
  }
  return out;
}

bool may_delete_copy(const Configuration& configuration, NodeId node) {
  if (is_planted("early delete") && configuration.stage == Stage::cut_over) {
    return std::ranges::count(configuration.new_owners, node) == 0;
  }
  return !configuration.is_changing() && std::ranges::count(configuration.old_owners, node) == 0;
}

}  // namespace coterie::transition
