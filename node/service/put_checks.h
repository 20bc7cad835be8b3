#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/wire/merging.h"
#include "ring/bucket.h"

namespace coterie::service {

/// Checks that a put suits its bucket, and that no value in it exceeds `value_bytes`.
[[nodiscard]] inline Result<void> check_put(const wire::Put& put, const Bucket& bucket,
                                            std::size_t value_bytes) {
  std::size_t largest = put.value.size();
  if (put.is_change) {
    if (!bucket.is_merging()) {
      return fail(ErrorCode::invalid_argument,
                  "counters, sets and maps need a bucket with the resolver merge; create one with "
                  "`cluster-admin bucket create NAME --resolver merge`");
    }
    const auto change = merging::decode_change(put.value);
    if (!change) return std::unexpected(change.error());
    largest = 0;
    for (const auto& operation : change->operations)
      largest = std::max(largest, operation.text.size());
  }
  // Merges can have made a set or a map of any size, and a restore must not refuse it.
  if (largest <= value_bytes || (bucket.is_merging() && bucket.is_staging())) return {};
  return fail(ErrorCode::too_large, "the value has " + std::to_string(largest) +
                                        " bytes; the limit (limits.value_bytes) is " +
                                        std::to_string(value_bytes));
}

}  // namespace coterie::service
