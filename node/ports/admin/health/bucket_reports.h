#pragma once

#include <span>
#include <string>
#include <vector>

#include "node/ports/admin/api/source.h"

/// The route /v1/buckets, and the sizes of buckets for metrics.
namespace coterie::admin {

struct BucketReport {
  Bucket bucket;
  sizes::BucketCount count;
  bool is_full = false;  ///< true if a shard of this node refuses further data
};

/// Asks all nodes for the size of each bucket but the system bucket. Errors: unavailable.
[[nodiscard]] Result<std::vector<BucketReport>> report_buckets(const NodeStatus& status,
                                                               const Source& source);
[[nodiscard]] std::string buckets_document(std::span<const BucketReport> reports);

}  // namespace coterie::admin
