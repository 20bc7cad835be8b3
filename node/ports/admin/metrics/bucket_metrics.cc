#include "node/ports/admin/metrics/bucket_metrics.h"

#include <vector>

#include "node/ports/admin/health/tenants.h"

namespace coterie::admin {

void write_buckets(Page& page, std::span<const BucketReport> buckets) {
  const auto each_bucket = [&](std::string_view metric, std::string_view help,
                               std::uint64_t (*figure)(const BucketReport&)) {
    page.head(metric, "gauge", help);
    for (const auto& each : buckets) {
      page.line(metric, label("bucket", each.bucket.name), figure(each));
    }
  };
  each_bucket("bucket_keys",
              "Keys of a bucket in the whole cluster. Each node reports all of them.",
              [](const BucketReport& each) { return each.count.keys; });
  each_bucket("bucket_bytes", "Size of a bucket in the whole cluster, as its limit counts it.",
              [](const BucketReport& each) { return each.count.bytes; });
  each_bucket("bucket_max_bytes", "Size limit of a bucket, or 0 if it has none.",
              [](const BucketReport& each) { return each.bucket.max_bytes; });
  each_bucket("bucket_full", "1 if a bucket refuses further data at its size limit, otherwise 0.",
              [](const BucketReport& each) -> std::uint64_t { return each.is_full ? 1 : 0; });
}

void write_tenants(Page& page, const NodeStatus& status) {
  // Write no values if a shard has not answered. A partial sum would look like a counter reset.
  const bool is_complete = status.view != nullptr && status.shards.size() == status.shards_total;
  std::vector<const Bucket*> buckets;
  for (const Bucket& bucket : is_complete ? status.view->epoch->buckets() : std::span<Bucket>()) {
    if (!bucket.is_system()) buckets.push_back(&bucket);
  }
  HeldBackBuckets held = held_back_in(status.shards);
  const auto each_bucket = [&](std::string_view metric, std::string_view help, auto figure) {
    page.head(metric, metric.ends_with("_total") ? "counter" : "gauge", help);
    for (const Bucket* each : buckets)
      page.line(metric, label("bucket", each->name), figure(*each));
  };
  each_bucket("bucket_max_requests_per_second",
              "Limit for the requests of a bucket in the whole cluster, or 0 if it has none.",
              [](const Bucket& each) { return each.max_requests_per_second; });
  each_bucket("bucket_max_bytes_per_second",
              "Limit for the traffic of a bucket in the whole cluster, or 0 if it has none.",
              [](const Bucket& each) { return each.max_bytes_per_second; });
  each_bucket("bucket_requests_rate_limited_total",
              "Requests that this node refused at the rate limit of their bucket.",
              [&](const Bucket& each) { return held[each.id].rate_limited; });
  each_bucket("bucket_requests_delayed_total",
              "Requests that waited at this node, so that other buckets had their share.",
              [&](const Bucket& each) { return held[each.id].delayed; });
  each_bucket("bucket_requests_refused_total",
              "Requests that this node refused, because their bucket exceeded its share.",
              [&](const Bucket& each) { return held[each.id].refused; });
  page.head("bucket_held_back", "gauge",
            "1 while this node holds a bucket back, otherwise 0. The reason is its rate limit "
            "(rate), or its share of a busy shard (share).");
  for (const Bucket* each : buckets) {
    const auto line = [&](std::string_view reason, bool is_held) {
      page.line("bucket_held_back", label("bucket", each->name) + "," + label("reason", reason),
                is_held ? 1 : 0);
    };
    line("rate", held[each->id].is_over_rate && each->has_max_rate());
    line("share", held[each->id].is_over_share);
  }
}

}  // namespace coterie::admin
