#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/epoch.h"

namespace coterie {

/// A new lineage raises all configuration numbers by this much, so that it cannot reuse a number
/// that the old lineage assigned without this node's knowledge.
inline constexpr std::uint64_t lineage_configurations = std::uint64_t{1} << 32;

/// Creates the first epoch of a new lineage without a vote. An operator uses this when a majority
/// of the voters is permanently `lost`. Members, owners and changes in progress stay as in `base`.
/// The new voters are chosen from the surviving members, so that epochs can be decided again. The
/// next epochs should remove or replace the lost members.
///
/// Epochs that the old voters decided after `base` are abandoned. If a change in progress lists a
/// node in `alive` as dead, the new epoch takes the node off that list. Errors: `refused` if at
/// least half of the voters survive, or no member would be left; `invalid_argument` if a lost node
/// is not a member.
[[nodiscard]] Result<Epoch> force_lineage(const Epoch& base, std::span<const NodeId> lost,
                                          std::span<const NodeId> alive);

}  // namespace coterie
