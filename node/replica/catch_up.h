#pragma once

#include <vector>

#include "base/ids.h"
#include "ring/epoch.h"

namespace coterie::replica {

/// Returns the owners with which the copy of `self` can catch up after lost votes (see
/// PartitionCopy::must_catch_up()). Owners that an operator removes as dead are left out.
[[nodiscard]] inline std::vector<NodeId> catch_up_sources(const Epoch& epoch, PartitionId partition,
                                                          NodeId self) {
  const auto readers = epoch.readers(partition);
  std::vector<NodeId> out(readers.begin(), readers.end());
  std::erase(out, self);
  if (const Change* change = epoch.change(partition)) {
    for (const NodeId node : change->removed) std::erase(out, node);
  }
  return out;
}

}  // namespace coterie::replica
