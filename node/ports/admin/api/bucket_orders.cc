#include "node/ports/admin/api/bucket_orders.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <sstream>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "base/limits/backup_limits.h"
#include "base/text/name_rules.h"
#include "base/text/text.h"
#include "base/wire/feature_bits.h"
#include "node/common/features.h"
#include "node/config/settings.h"
#include "node/ports/admin/api/orders.h"
#include "node/ports/admin/indexes/index_orders.h"
#include "ring/file_store.h"

namespace coterie::admin {
namespace {

/// Converts the text of a bucket setting to the type that it would have in a configuration file:
/// boolean, integer or string.
SettingValue value_of(std::string_view key, const std::string& text) {
  if (key == "name") return text;
  if (text == "true" || text == "false") return text == "true";
  if (const auto number = whole_number<std::int64_t>(text)) return *number;
  return text;
}

/// Reads the Redis settings of an order. A [[bucket]] in a file does not have them, because the
/// founders of a cluster may run builds that cannot read them in the first epoch.
Result<void> read_redis_settings(const Order& order, Bucket& bucket) {
  if (order.contains("redis_layout")) {
    const std::string layout = field(order, "redis_layout");
    if (layout != "tags" && layout != "atomic") {
      return wrong_order("\"redis_layout\" should be tags or atomic");
    }
    bucket.key_layout = layout == "tags" ? KeyLayout::tags : KeyLayout::atomic;
  }
  if (!order.contains("redis_database") || field(order, "redis_database") == "none") return {};
  const auto number = number_in(order, "redis_database");
  if (!number || *number >= limits::buckets) {
    return wrong_order("\"redis_database\" should be a number from 0 to " +
                       std::to_string(limits::buckets - 1) + ", or none");
  }
  bucket.database_number = static_cast<std::uint32_t>(*number);
  return {};
}

Result<Bucket> bucket_of(const Order& order, std::uint32_t replicas) {
  const std::uint32_t majority = replicas / 2 + 1;
  Bucket bucket{.id = {}, .name = {}, .r = majority, .w = majority};
  if (auto fine = read_redis_settings(order, bucket); !fine) return std::unexpected(fine.error());
  for (const auto& [key, text] : order) {
    if (key == "action" || key == "redis_layout" || key == "redis_database") continue;
    const auto setting = std::ranges::find(bucket_settings(), key, &BucketSetting::key);
    if (setting == bucket_settings().end())
      return wrong_order("a bucket has no setting \"" + key + "\"");
    if (const auto fine = setting->set(bucket, value_of(key, text)); !fine) {
      return wrong_order("\"" + key + "\" " + fine.error().message);
    }
  }
  if (field(order, "action") != "set_bucket") {
    complete_quorums(bucket, order.contains("r"), order.contains("w"));
  }
  if (bucket.name.empty()) return wrong_order("name the bucket in \"name\"");
  return bucket;
}

}  // namespace

Result<topology::Order> bucket_order(const Order& order, std::uint32_t replicas) {
  const auto bucket = bucket_of(order, replicas);
  if (!bucket) return std::unexpected(bucket.error());
  if (field(order, "action") == "create_bucket") return topology::CreateBucket{.bucket = *bucket};
  constexpr std::array<std::string_view, 13> may_change = {"action",
                                                           "name",
                                                           "r",
                                                           "w",
                                                           "time_to_live_s",
                                                           "redis_layout",
                                                           "redis_database",
                                                           "compression",
                                                           "feed_s",
                                                           "max_bytes",
                                                           "evict",
                                                           "max_requests_per_second",
                                                           "max_bytes_per_second"};
  for (const auto& [key, text] : order) {
    if (std::ranges::find(may_change, key) != may_change.end()) continue;
    return wrong_order("a bucket's \"" + key + "\" cannot be changed after the bucket was created");
  }
  topology::SetBucket out{.name = bucket->name, .settings = {}};
  if (order.contains("r")) out.settings.r = bucket->r;
  if (order.contains("w")) out.settings.w = bucket->w;
  out.settings.r_sites = bucket->r_sites;
  out.settings.w_sites = bucket->w_sites;
  if (order.contains("time_to_live_s")) out.settings.default_ttl = bucket->default_ttl;
  if (order.contains("redis_layout")) out.settings.key_layout = bucket->key_layout;
  if (order.contains("compression")) out.settings.compression = bucket->compression;
  if (order.contains("feed_s")) out.settings.feed_keep = bucket->feed.keep;
  if (order.contains("max_bytes")) out.settings.max_bytes = bucket->max_bytes;
  if (order.contains("evict")) out.settings.eviction = bucket->eviction;
  StatedRate& rate = out.settings.max_rate;
  if (order.contains("max_requests_per_second")) rate.requests = bucket->max_requests_per_second;
  if (order.contains("max_bytes_per_second")) rate.bytes = bucket->max_bytes_per_second;
  out.settings.database_number = bucket->database_number;
  out.settings.drops_database_number = field(order, "redis_database") == "none";
  return out;
}

Result<bool> set_s3_bucket(const NodeStatus& status, Order order, const Source& source) {
  const Epoch& epoch = *status.view->epoch;
  const std::string name = field(order, "name");
  const bool is_asked = order.erase("s3") != 0;
  const bool sets_limit =
      order.size() == 3 && order.contains("max_bytes") && is_s3_bucket_name(name);
  const bool sets_rate =
      order.contains("max_requests_per_second") || order.contains("max_bytes_per_second");
  const bool may_be_meant =
      (sets_limit || sets_rate) && epoch.bucket(name) == nullptr && file_store_in(epoch);
  if (field(order, "action") != "set_bucket" || (!is_asked && !may_be_meant)) return false;
  if (sets_rate) {
    return fail(is_asked ? ErrorCode::invalid_argument : ErrorCode::unknown_bucket,
                (is_asked ? "" : "there is no bucket " + name + "; ") +
                    "an S3 bucket has no rate limit of its own; limit the requests of the whole S3 "
                    "port at the bucket coterie.s3.index, and its bytes at coterie.s3.blocks");
  }
  if (!sets_limit) return wrong_order("name an S3 bucket, and set only its size limit");
  const auto bucket = bucket_of(order, epoch.replicas());
  if (!bucket) return std::unexpected(bucket.error());
  auto done = check_may_use(*status.view, wire::file_versions_feature);
  if (done) done = source.limit_files(name, bucket->max_bytes);
  if (done || (!is_asked && done.error().code == ErrorCode::not_found)) return done.has_value();
  return std::unexpected(done.error());
}

Result<topology::Order> deletion_order(const Order& order) {
  if (field(order, "confirmed") != "true") {
    return wrong_order("this erases all data of the bucket, so \"confirmed\" must be true");
  }
  if (field(order, "action") == "delete_bucket")
    return topology::DeleteBucket{field(order, "name")};
  // A caller who adds a field such as "prefix" expects that some records stay.
  for (const auto& [key, value] : order) {
    if (key == "action" || key == "name" || key == "confirmed" || key == "id") continue;
    return wrong_order("empty_bucket erases all records of the bucket, and takes no \"" + key +
                       '"');
  }
  if (field(order, "name").empty()) return wrong_order("name the bucket in \"name\"");
  if (!order.contains("id")) return topology::EmptyBucket{field(order, "name")};
  const auto id = whole_number<std::uint32_t>(field(order, "id"));
  if (!id) return wrong_order("\"id\" must be the id of the bucket, as /v1/ring shows it");
  return topology::EmptyBucket{field(order, "name"), BucketId{*id}};
}

Result<topology::Order> staging_order(Order order, std::uint32_t replicas) {
  const auto base = number_in(order, "revision_base");
  if (!base) return std::unexpected(base.error());
  if (*base > limits::revision_base_most) return wrong_order("\"revision_base\" is too high");
  order.erase("revision_base");
  auto definitions =
      read_index_definitions(order.contains("indexes") ? field(order, "indexes") : "[]");
  if (!definitions) return std::unexpected(definitions.error());
  order.erase("indexes");
  auto bucket = bucket_of(order, replicas);
  if (!bucket) return std::unexpected(bucket.error());
  bucket->name.insert(0, staging_prefix);
  bucket->revision_base = *base;
  bucket->indexes = *std::move(definitions);
  return topology::CreateBucket{.bucket = *bucket};
}

topology::Order restore_order(const Order& order) {
  topology::FinishRestore out{.prefix = field(order, "prefix")};
  std::istringstream names(field(order, "names"));
  for (std::string name; names >> name;) out.names.push_back(name);
  return out;
}

Result<topology::Order> lineage_order(const Order& order) {
  const auto is_confirmed = flag_in(order, "confirmed");
  if (!is_confirmed) return std::unexpected(is_confirmed.error());
  topology::ForceLineage out{.lost = {}, .is_confirmed = *is_confirmed};
  std::string_view rest;
  const std::string lost = field(order, "lost");
  for (rest = lost; !rest.empty();) {
    const auto comma = std::min(rest.find(','), rest.size());
    const auto node = node_in({{"lost", std::string(rest.substr(0, comma))}}, "lost");
    if (!node) return std::unexpected(node.error());
    out.lost.push_back(*node);
    rest.remove_prefix(std::min(comma + 1, rest.size()));
  }
  if (out.lost.empty()) return wrong_order("name the ids of the lost nodes in \"lost\"");
  std::ranges::sort(out.lost);
  const auto twice = std::ranges::unique(out.lost);
  out.lost.erase(twice.begin(), twice.end());
  return out;
}

}  // namespace coterie::admin
