#pragma once

#include <span>

#include "node/ports/admin/api/feed_reports.h"
#include "node/ports/admin/metrics/metrics_page.h"

namespace coterie::admin {

void write_feeds(Page& page, std::span<const FeedReport> feeds);

}  // namespace coterie::admin
