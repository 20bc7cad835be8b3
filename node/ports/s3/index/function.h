#pragma once

#include "node/registers/functions.h"

namespace coterie::s3 {

/// Returns the register function that runs the calls in calls.h. Every node needs it, also one
/// without an S3 port, because it may own an index.
[[nodiscard]] registers::Function index_function();

}  // namespace coterie::s3
