#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.h"
#include "ring/site.h"
#include "ring/stage.h"

namespace coterie::transition {

/// The owners and the stage of one partition, as an epoch describes them. It borrows the lists of
/// owners. Requests carry `number`, and a replica refuses them if it has a fence for a later
/// configuration.
///
/// Each stage needs these quorums:
/// - stable: writes need W and reads need R of the owners.
/// - open, aborting: writes need W of the old and W of the new owners. Reads need R of the old.
/// - cut_over: writes need W of the old and W of the new owners. Reads need R of the new.
///
/// In a resize, the new owners have an R and a W of their own (resize.h).
/// docs/architecture.md, Changes of owners, says when the next stage begins.
struct Configuration {
  ConfigurationNumber number;
  Stage stage = Stage::stable;
  /// The owners before the change, or the current owners if no change is under way.
  std::span<const NodeId> old_owners;
  /// The owners after the change. Empty if no change is under way. Only a resize changes the number
  /// of owners.
  std::span<const NodeId> new_owners;
  /// The sites that divide the two lists of owners. Empty for owners without sites.
  std::span<const Site> old_sites = {};
  std::span<const Site> new_sites = {};

  [[nodiscard]] bool is_changing() const { return stage != Stage::stable; }
  [[nodiscard]] bool is_resizing() const {
    return is_changing() &&
           (new_owners.size() != old_owners.size() || !std::ranges::equal(old_sites, new_sites));
  }
  /// Returns the sites of the owners that answer reads.
  [[nodiscard]] std::span<const Site> reading_sites() const {
    return stage == Stage::cut_over ? new_sites : old_sites;
  }
};

/// Returns the owners of each site. The result is empty if there are no sites.
[[nodiscard]] std::vector<std::span<const NodeId>> by_site(std::span<const NodeId> owners,
                                                           std::span<const Site> sites);

/// Returns how many of a site's `copies` include an owner of every majority in that site.
[[nodiscard]] constexpr std::size_t meeting_majority(std::size_t copies) {
  return copies - copies / 2;
}

/// Returns true if a replica may accept a request of `configuration`. `fenced` is the configuration
/// of the replica's latest fence, which need not be durable yet.
[[nodiscard]] constexpr bool passes_fence(ConfigurationNumber fenced,
                                          ConfigurationNumber configuration) {
  return configuration >= fenced;
}

/// Returns true if a node may delete its copy of the partition. It may do so only if
/// `configuration` is stable and the node is not an owner. A node that has not heard of that
/// configuration yet keeps its copy.
[[nodiscard]] bool may_delete_copy(const Configuration& configuration, NodeId node);

}  // namespace coterie::transition
