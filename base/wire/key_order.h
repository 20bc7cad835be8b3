#pragma once

#include <cstdint>

#include "base/error.h"
#include "base/ids.h"

namespace coterie::wire {

/// Identifies the order in which a scan meets the partition keys of a bucket. It is never 0. A
/// restored bucket has another id, and so another order. `Ring` is Epoch.
template <class Ring>
[[nodiscard]] std::uint64_t key_order(const Ring& epoch, BucketId bucket) {
  return (epoch.token(bucket, "order").value + 2 * std::uint64_t{epoch.partitions()}) | 1U;
}

[[nodiscard]] inline Error cursor_of_another_order() {
  return {.code = ErrorCode::invalid_argument,
          .message =
              "the cursor belongs to another bucket, or the bucket has been emptied, restored or "
              "created anew; start the scan again"};
}

}  // namespace coterie::wire
