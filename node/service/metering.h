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

/// Returns the number of tokens that a request takes from a rate limit when it arrives. A listing
/// of a bucket scans every partition, so all these scans together take one token.
template <class Request>
[[nodiscard]] double metered_requests(const Request& request, const Epoch& epoch) {
  if constexpr (std::is_same_v<Request, wire::Scan>) {
    if (request.partition_key.empty()) return 1.0 / epoch.partitions();
  }
  return 1;
}

/// Returns true for a page of a scan that has found records. In a listing, such a page takes one
/// more token when it is sent.
template <class Reply>
[[nodiscard]] bool has_records(const Reply& reply) {
  if constexpr (std::is_same_v<Reply, wire::ScanReply>) {
    return !reply.entries.empty() || reply.count > 0;
  }
  return false;
}

}  // namespace coterie::service
