#pragma once

#include <span>

#include "node/ports/admin/health/bucket_reports.h"
#include "node/ports/admin/metrics/metrics_page.h"
#include "node/process/node.h"

namespace coterie::admin {

void write_buckets(Page& page, std::span<const BucketReport> buckets);
/// Writes the rate limits, and how this node has held back each bucket.
void write_tenants(Page& page, const NodeStatus& status);

}  // namespace coterie::admin
