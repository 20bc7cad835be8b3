#include "node/ports/admin/metrics/index_metrics.h"

#include <algorithm>

#include "node/ports/admin/indexes/index_reports.h"

namespace coterie::admin {

void write_index_metrics(Page& page, const NodeStatus& status) {
  // A sum without a silent shard would show a drop that has not happened.
  const bool is_complete = status.view != nullptr && status.shards.size() >= status.shards_total;
  IndexTotals totals = index_totals_of(status);
  const auto each_index = [&](std::string_view metric, std::string_view help,
                              std::int64_t (*figure)(const index::Status&)) {
    page.head(metric, "gauge", help);
    if (!is_complete) return;
    for (const Bucket& bucket : status.view->epoch->buckets()) {
      for (const Index& each : bucket.indexes) {
        page.line(metric, label("bucket", bucket.name) + ',' + label("index", each.name),
                  std::max<std::int64_t>(figure(totals[each.id]), 0));
      }
    }
  };
  each_index("index_entries", "Entries of an index on this node.",
             [](const index::Status& sum) { return sum.counts.entries; });
  each_index("index_bytes", "Size of the entries of an index on this node.",
             [](const index::Status& sum) { return sum.counts.bytes; });
  each_index("index_missing_records", "Records on this node whose value lacks a field of an index.",
             [](const index::Status& sum) { return sum.counts.missing; });
  each_index("index_built", "1 if all shards of this node have built an index, otherwise 0.",
             [](const index::Status& sum) -> std::int64_t {
               return sum.state == index::Status::State::ready ? 1 : 0;
             });
}

}  // namespace coterie::admin
