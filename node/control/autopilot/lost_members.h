#pragma once

#include <string>

#include "node/common/ring_view.h"
#include "node/control/orders/node_facts.h"
#include "node/control/orders/node_survey.h"
#include "ring/epoch.h"
#include "ring/node_names.h"

/// Decides whether an empty node is a member that has lost its disk. The empty node and the members
/// use the same functions, so that a node never both recovers and joins.
namespace coterie {

/// Returns true if the node has no data and belongs to no cluster.
[[nodiscard]] bool is_empty_node(const NodeFacts& facts);

/// Returns the member that the empty node should recover as, or null if it is a new node. That
/// member is missing from `answers` and is not leaving. It has the node's gossip address, or else
/// is the only member with the node's name. Names do not count for a spare.
[[nodiscard]] const Member* lost_member_of(const NodeFacts& empty, const Epoch& epoch,
                                           const NodeNames& names, const FactsByAddress& answers);

/// Returns why `empty` must not recover as `lost` now, or an empty string if it may.
[[nodiscard]] std::string obstacle_to_recovery(const NodeFacts& empty, const Member& lost,
                                               const Epoch& epoch, const NodeNames& names,
                                               const FactsByAddress& answers);

/// Returns true if the member has copies that do not count in every quorum yet. A second member
/// that begins anew meanwhile could leave registers and epochs without a majority for good.
[[nodiscard]] bool has_weak_copies(const MemberMeta& meta);

/// Returns true if a member reports that `lost` said goodbye, as a drained node does.
[[nodiscard]] bool was_stopped_cleanly(NodeId lost, const FactsByAddress& answers);

}  // namespace coterie
