#pragma once

#include <span>
#include <string>

#include "node/ports/admin/api/feed_reports.h"
#include "node/ports/admin/health/bucket_reports.h"
#include "node/ports/admin/health/verdict.h"
#include "node/process/node.h"

namespace coterie::admin {

/// Returns a node's metrics in the text format of Prometheus, version 0.0.4. Their names begin with
/// `coterie_`, except for the standard `process_` metrics.
[[nodiscard]] std::string metrics_text(const NodeStatus& status, const Verdict& verdict,
                                       std::span<const FeedReport> feeds = {},
                                       std::span<const BucketReport> buckets = {});

}  // namespace coterie::admin
