#pragma once

#include "base/error.h"
#include "node/replica/mint.h"
#include "storage/records/record.h"

namespace coterie::replica {

/// Fails with `condition_failed` if `record` does not meet the request's precheck, and with
/// `unavailable` if that depends on a clock in doubt. `seen` is from the request's context.
[[nodiscard]] Result<void> run_precheck(const Record& record, const VersionVector& seen,
                                        const MintRequest& request);

}  // namespace coterie::replica
