#pragma once

#include <span>

#include "node/ports/admin/api/feed_reports.h"
#include "node/ports/admin/health/bucket_reports.h"
#include "node/ports/admin/metrics/metrics_page.h"
#include "node/process/node.h"

namespace coterie::admin {

/// Writes the metrics of TLS, files, change feeds, buckets, indexes and the autopilot.
void write_features(Page& page, const NodeStatus& status, std::span<const FeedReport> feeds,
                    std::span<const BucketReport> buckets);

}  // namespace coterie::admin
