#pragma once

#include "base/error.h"
#include "node/replica/mint.h"
#include "storage/records/record.h"

namespace coterie::replica {

/// Checks `record` against the request's precheck. `seen` is from the request's context. Errors:
/// condition_failed; unavailable if the node's clock is too unsure to tell if a value has expired.
[[nodiscard]] Result<void> run_precheck(const Record& record, const VersionVector& seen,
                                        const MintRequest& request);

}  // namespace coterie::replica
