#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "node/ports/admin/health/verdict.h"
#include "node/shard/shard_status.h"

/// Says which buckets this node holds back, so that they do not hurt the others.
namespace coterie::admin {

/// The maximum number of notices about held-back buckets in one node's status.
inline constexpr std::size_t held_back_notices_most = 16;

/// Adds up the figures of all shards for each bucket.
[[nodiscard]] HeldBackBuckets held_back_in(std::span<const ShardStatus> shards);

/// Adds a notice for each bucket that is held back. The cluster works as it should, so their level
/// is `ok`.
void judge_tenants(const Facts& facts, std::vector<Problem>& out);

}  // namespace coterie::admin
