#include "node/admin/metrics/bucket_metrics.h"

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

}  // namespace coterie::admin
