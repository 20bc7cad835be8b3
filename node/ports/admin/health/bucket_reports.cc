#include "node/ports/admin/health/bucket_reports.h"

#include <algorithm>
#include <utility>

#include "node/ports/admin/api/json.h"
#include "node/ports/admin/indexes/index_orders.h"

namespace coterie::admin {

Result<std::vector<BucketReport>> report_buckets(const NodeStatus& status, const Source& source) {
  std::vector<BucketReport> out;
  if (status.view == nullptr || !source.count_buckets) return out;
  if (status.shards.empty() || status.shards.size() < status.shards_total) {
    return fail(ErrorCode::unavailable, "the shards of this node still start or are overloaded");
  }
  auto counts = source.count_buckets();
  if (!counts) return std::unexpected(counts.error());
  for (sizes::BucketCount& count : *counts) {
    const Bucket* bucket = status.view->epoch->bucket(count.bucket);
    if (bucket == nullptr || bucket->is_system()) continue;
    const bool is_full = std::ranges::any_of(status.shards, [bucket](const ShardStatus& shard) {
      return std::ranges::count(shard.full_buckets, bucket->id) != 0;
    });
    out.push_back({.bucket = *bucket, .count = std::move(count), .is_full = is_full});
  }
  return out;
}

std::string buckets_document(std::span<const BucketReport> reports) {
  Json buckets = Json::array();
  for (const auto& [bucket, count, is_full] : reports) {
    buckets.push_back({{"id", bucket.id.value},
                       {"name", bucket.name},
                       {"keys", count.keys},
                       {"expiring_keys", count.expiring},
                       {"bytes", count.bytes},
                       {"is_complete", count.is_complete},
                       {"max_bytes", bucket.max_bytes},
                       {"evict", name_of(bucket.eviction)},
                       {"is_full", is_full},
                       {"max_requests_per_second", bucket.max_requests_per_second},
                       {"max_bytes_per_second", bucket.max_bytes_per_second},
                       {"indexes", Json::parse(index_definitions_text(bucket.indexes))}});
  }
  return indented({{"format", 1}, {"buckets", std::move(buckets)}});
}

}  // namespace coterie::admin
