#pragma once

#include "base/bytes.h"

namespace coterie::wire {

/// The name of a function that runs a Batch like `batch`, but only for nodes. Its reads do not
/// count as uses of the records when a bucket evicts.
inline constexpr BytesView inspect_function = "inspect";

}  // namespace coterie::wire
