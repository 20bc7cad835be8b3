#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/error.h"
#include "node/common/ring_view.h"
#include "ring/epoch.h"

/// A cluster uses a feature only when all members know it, and then admits no node that does not.
/// Each `feature` below is one bit of base/wire/feature_bits.h.
namespace coterie {

/// Returns true if only nodes that know the feature can be members in this epoch.
[[nodiscard]] bool epoch_uses(const EpochContents& epoch, std::uint64_t feature);

/// Returns true if the epoch has buckets for transactions, but does not allow them yet.
[[nodiscard]] bool lacks_transactions(const EpochContents& epoch);
/// Returns true if the epoch has a linearizable Redis database, but does not allow large changes.
[[nodiscard]] bool lacks_large_changes(const EpochContents& epoch);
/// Allows those of these two features that the epoch lacks, if all members know them. Returns false
/// if nothing has changed.
bool allow_known_features(EpochContents& epoch, const RingView& view);

/// For a member that is down, the last version in `view` counts. An unknown member knows nothing.
/// A member that holds the upgrade back knows only the features of the earlier release.
[[nodiscard]] bool all_members_know(std::span<const Member> members, const RingView& view,
                                    std::uint64_t feature);
/// The same as a check. The error `refused` names the nodes to upgrade or to start.
[[nodiscard]] Result<void> check_members_know(std::span<const Member> members, const RingView& view,
                                              std::uint64_t feature);
/// Checks that the epoch of `view` already uses the feature, or that all its members know it.
[[nodiscard]] Result<void> check_may_use(const RingView& view, std::uint64_t feature);

/// Names the features that the epoch uses and the bits `known` lack. Returns "" if there are none.
[[nodiscard]] std::string used_beyond(const EpochContents& epoch, std::uint64_t known);
/// Refuses a node whose bits `known` lack a feature that the epoch uses.
[[nodiscard]] Result<void> check_newcomer_knows(const Epoch& epoch, std::uint64_t known,
                                                const std::string& address);

}  // namespace coterie
