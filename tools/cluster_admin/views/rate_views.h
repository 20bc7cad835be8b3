#pragma once

#include <cstdint>

#include "base/text/rates.h"

namespace coterie::admin_tool {

/// Returns the rate limits in the JSON of a bucket. Older nodes and backups have none.
[[nodiscard]] StatedRate max_rate_of(const auto& bucket) {
  return {.requests = bucket.value("max_requests_per_second", std::uint64_t{0}),
          .bytes = bucket.value("max_bytes_per_second", std::uint64_t{0})};
}

}  // namespace coterie::admin_tool
