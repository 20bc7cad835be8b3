#pragma once

#include <map>

#include "base/ids.h"
#include "base/instant.h"
#include "node/transfer/hinted_handoff/hint_book.h"
#include "ring/epoch.h"

namespace coterie::transfer {

/// Returns the partitions with a write that all owners outside the site of `self` may lack, as far
/// as the hints and marks tell. Each has the earliest time of such a write.
[[nodiscard]] std::map<PartitionId, WallTime> missed_by_other_sites(const HintBook& book,
                                                                    const Epoch& epoch,
                                                                    NodeId self);

/// Marks the new owners in other sites with the times of these writes, because they have copied
/// from owners that lack them. Call this before the hints for former owners are dropped. `before`
/// is null if the former epoch is unknown.
void pass_on_missed_writes(HintBook& book, const Epoch* before, const Epoch& after, NodeId self);

}  // namespace coterie::transfer
