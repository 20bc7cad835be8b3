#pragma once

#include <cstddef>
#include <type_traits>

#include "base/wire/messages.h"
#include "ring/epoch.h"

namespace coterie::service {

/// Backups and restores are the operator's work, so no tenant's rate limit applies to them.
template <class Request>
[[nodiscard]] bool is_for_backups(const Request& request, const Bucket& bucket) {
  if constexpr (std::is_same_v<Request, wire::Scan>) {
    if (!request.backup.empty()) return true;
  }
  return bucket.is_staging();
}

/// Returns how many requests this one counts towards a rate limit. Listing a bucket takes a scan of
/// each partition, so such scans together count as one. A page with records counts when it is sent.
template <class Request>
[[nodiscard]] double metered_requests(const Request& request, const Epoch& epoch) {
  if constexpr (std::is_same_v<Request, wire::Scan>) {
    if (request.partition_key.empty()) return 1.0 / epoch.partitions();
  }
  return 1;
}

/// An answer to a scan that is larger than this has records.
inline constexpr std::size_t empty_page_bytes = 128;

}  // namespace coterie::service
