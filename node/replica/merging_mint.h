#pragma once

#include "base/wire/backup.h"
#include "node/replica/attempts.h"
#include "node/replica/mint.h"

/// The parts of mint() for merging buckets. They leave the hashes of the result to their caller.
namespace coterie::replica {

/// Applies a put, a delete or a change to `before`, with as many new dots as it needs.
[[nodiscard]] Result<Minted> mint_change(PartitionCopy& copy, BytesView key, const Record& before,
                                         const MintRequest& request, Attempt attempt,
                                         Timestamp timestamp);

/// Adds a value from a backup. All its elements get one actor, and the same dots in every attempt.
[[nodiscard]] Result<Minted> restore_value(BytesView key, const Record& before, BytesView value,
                                           const wire::RestoredSibling& origin);

}  // namespace coterie::replica
