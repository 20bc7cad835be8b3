#pragma once

#include <cstdint>
#include <span>

#include "base/error.h"
#include "ring/epoch.h"

/// A flush empties a bucket (docs/internals/keys-on-registers.md). One epoch prepares it, and a
/// later one commits it or gives it up. At most one flush is prepared at a time.
namespace coterie {

/// Returns what the coordinators of `node` must know about the flushes of a bucket.
[[nodiscard]] FlushState flush_state_of(const Bucket& bucket, NodeId node);

[[nodiscard]] bool has_prepared_flush(std::span<const Bucket> buckets);

/// Prepares one flush of all these buckets, except deleted ones. The epoch names `flusher`, so that
/// a node which lags behind does not take an old flush for its own. Errors: refused if another
/// flush is prepared, unknown_bucket if no bucket is left.
[[nodiscard]] Result<void> prepare_flush(EpochContents& next, std::span<const BucketId> buckets,
                                         NodeId flusher);
/// Commits the prepared flush. `missed` lists the members that have not confirmed it.
void commit_flush(EpochContents& next, std::span<const NodeId> missed);
void give_up_flush(EpochContents& next);

/// Returns true if `nodes` include a majority of the owners of each partition. While the owners of
/// a partition change, they must include a majority of the old and of the new ones.
[[nodiscard]] bool are_majorities(const Epoch& epoch, std::span<const NodeId> nodes);

/// Returns the contents without all that flushes change, except the epoch's number.
[[nodiscard]] EpochContents without_flushes(EpochContents contents);
/// Returns true if `later` has taken steps of flushes, and nothing else has changed.
[[nodiscard]] bool differs_only_by_flushes(const Epoch& earlier, const Epoch& later);

}  // namespace coterie
