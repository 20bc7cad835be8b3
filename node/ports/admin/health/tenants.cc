#include "node/ports/admin/health/tenants.h"

#include <string>

#include "base/text/rates.h"

namespace coterie::admin {

HeldBackBuckets held_back_in(std::span<const ShardStatus> shards) {
  HeldBackBuckets out;
  for (const ShardStatus& shard : shards) {
    for (const auto& each : shard.held_back) {
      auto& all = out[each.bucket];
      all.bucket = each.bucket;
      all.delayed += each.delayed;
      all.refused += each.refused;
      all.rate_limited += each.rate_limited;
      all.is_over_share = all.is_over_share || each.is_over_share;
      all.is_over_rate = all.is_over_rate || each.is_over_rate;
    }
  }
  return out;
}

void judge_tenants(const Facts& facts, std::vector<Problem>& out) {
  std::size_t count = 0;
  for (const auto& [id, held] : facts.held_back) {
    const Bucket* bucket = facts.epoch->bucket(id);
    if (bucket == nullptr) continue;
    const auto add = [&](const char* code, const std::string& text) {
      if (++count > held_back_notices_most) return;
      out.push_back({Level::ok, code, "bucket " + bucket->name + text, facts.self, bucket->name});
    };
    if (held.is_over_rate && bucket->has_max_rate()) {
      add("bucket_over_rate",
          " is held back at its limit of " +
              rate_words({bucket->max_requests_per_second, bucket->max_bytes_per_second}) +
              "; to allow more, run `cluster-admin bucket set " + bucket->name +
              "` with a higher --max-rate");
    }
    // The text must end with the node's name: cluster-admin and the console append more names.
    if (held.is_over_share) {
      add("bucket_over_share",
          " is held back, because it takes more than its share of a busy shard; its requests wait "
          "or are refused at node " +
              short_name(facts.self));
    }
  }
  if (count <= held_back_notices_most) return;
  out.push_back({Level::ok, "more_buckets_held_back",
                 "node " + short_name(facts.self) +
                     " holds back further buckets; the metric coterie_bucket_held_back names all",
                 facts.self});
}

}  // namespace coterie::admin
