#pragma once

#include <functional>
#include <vector>

#include "base/wire/messages.h"
#include "node/shard/copies/bucket_slices.h"
#include "node/shard/copies/copy_answers.h"
#include "node/shard/copies/dead_stretches.h"
#include "ring/bucket.h"
#include "storage/store.h"

namespace coterie {

struct LivingScan {
  Store& store;
  DeadStretches& stretches;  ///< the HashedStretches if the message has `hashes_dead`
  const Bucket& bucket;
  const wire::ReplicaScan& message;
  /// Returns the error of a read that meets a damaged record.
  std::function<std::unexpected<Error>(BytesView key, const Error&)> on_damage;
  const BucketSlices* slices = nullptr;  ///< without them, the scan reads all of its range
};

/// Reads one page of a client's scan (docs/internals/replication.md, Scans). Unlike read_page(), it
/// skips the records of other buckets. With ReplicaScan::dead_at_ms, it also skips records without
/// a value. A page ends after a limited number of skipped or erased records. It may then have no
/// entries, and its `reach` says where it has ended. The caller sets `rests`.
[[nodiscard]] Result<CopyPage> read_living_page(const LivingScan& scan);

/// Describes the records that a cold store must fetch for this page. The result is empty if the
/// page needs none.
[[nodiscard]] std::vector<Wanted> wanted_for_page(Store& store, const DeadStretches& stretches,
                                                  const BucketSlices& slices,
                                                  const wire::ReplicaScan& message,
                                                  bool is_merging);

}  // namespace coterie
