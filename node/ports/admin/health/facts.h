#pragma once

#include <map>

#include "node/ports/admin/health/verdict.h"
#include "node/process/node.h"

namespace coterie::admin {

/// Extracts the parts of a node's status that judge() needs to assess the cluster's health.
[[nodiscard]] Facts facts_of(const NodeStatus& status);
[[nodiscard]] SeenState seen_state_of(const PeerView& peer);
/// See MemberFacts::is_cut_off.
[[nodiscard]] bool is_cut_off(const NodeStatus& status, NodeId node);

/// For each unreachable owner, the tombstones and expired values that cannot be purged until that
/// owner returns.
using WaitingTombstones = std::map<NodeId, transfer::PurgeStatus::Waiting>;
[[nodiscard]] WaitingTombstones waiting_tombstones(const NodeStatus& status);

using Served = service::Service::Counters;
/// Adds up one histogram of all shards.
[[nodiscard]] Histogram histogram_of(const NodeStatus& status, Histogram Served::*which);

}  // namespace coterie::admin
