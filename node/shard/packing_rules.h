#pragma once

#include "node/common/ring_view.h"
#include "storage/store.h"

namespace coterie {

/// Returns the form in which a store keeps values under this view. Value files begin only when all
/// members know them, so that a node can go back to its old version until the upgrade is complete.
[[nodiscard]] PackingRules packing_rules(const RingView& view);

}  // namespace coterie
