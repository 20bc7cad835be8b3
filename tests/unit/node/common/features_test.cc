#include "node/common/features.h"

#include <doctest/doctest.h>

#include "base/wire/feature_bits.h"
#include "base/wire/upgrade_hold.h"
#include "ring/feeds.h"
#include "ring/file_store.h"
#include "tests/unit/node/samples.h"

namespace coterie::features_test {

TEST_CASE("a newcomer needs exactly the features that the epoch uses") {
  EpochContents next = sample_epoch()->contents();
  std::uint64_t used = 0;
  const auto also_needs = [&](std::uint64_t features) {
    used |= features;
    const auto epoch = Epoch::make(next);
    REQUIRE(epoch);
    for (std::uint64_t bit = 1; bit <= wire::own_features; bit *= 2) {
      CHECK(check_newcomer_knows(*epoch, ~bit, "new:1").has_value() == ((used & bit) == 0));
    }
  };
  also_needs(0);
  next.buckets[0].compression = Compression::lz4;
  also_needs(wire::packing_feature);
  next.buckets[0].kind = BucketKind::linearizable;
  also_needs(wire::linearizable_buckets_feature);
  next.buckets[0].database_number = 0;
  also_needs(wire::redis_layout_feature);
  next.has_transactions = true;
  also_needs(wire::transactions_feature);
  next.has_large_changes = true;
  also_needs(wire::large_changes_feature);
  next.buckets.push_back({.id = BucketId{4},
                          .name = std::string(system_bucket_name),
                          .kind = BucketKind::linearizable});
  also_needs(wire::accounts_feature);
  next.highest_deleted_bucket = BucketId{3};
  also_needs(wire::bucket_deletion_feature);
  REQUIRE(create_file_store(next));
  also_needs(wire::files_feature);
  next.buckets[0].feed.keep = std::chrono::hours(1);
  carry_feeds({}, next);
  also_needs(wire::feeds_feature);
  next.buckets.push_back({.id = BucketId{90}, .name = "carts", .resolver = Resolver::merge});
  also_needs(wire::merging_feature);
  next.buckets[0].max_bytes_per_second = 1;
  also_needs(wire::rate_limits_feature);
  next = epoch_of_two_sites()->contents();
  used = 0;
  also_needs(wire::sites_feature);
}

TEST_CASE("one member that holds the upgrade keeps later features from the cluster") {
  RingView view{.epoch = sample_epoch()};
  for (const Member& member : view.epoch->members()) {
    view.peers.push_back({.node = member.id, .meta = {.features = wire::announced_features("")}});
  }
  const auto may_use = [&](std::uint64_t bit) { return check_may_use(view, bit).has_value(); };
  CHECK(may_use(wire::merging_feature));
  view.peers.back().meta.features = wire::announced_features("0.4.0");
  CHECK(may_use(wire::file_checksums_feature));
  CHECK(!may_use(wire::hidden_checksums_feature));
  view.peers.back().meta.features = wire::announced_features("0.3.0");
  CHECK(may_use(wire::file_versions_feature));
  CHECK(!may_use(wire::rate_limits_feature));
  view.peers.back().meta.features = wire::announced_features("0.2.0");
  CHECK(may_use(wire::sites_feature));
  CHECK(!may_use(wire::file_versions_feature));
  const auto refused = check_may_use(view, wire::merging_feature);
  REQUIRE(!refused);
  CHECK(refused.error().message.contains("remove cluster.hold_upgrade"));
  EpochContents next = view.epoch->contents();
  next.has_transactions = true;
  next.buckets[0].key_layout = KeyLayout::tags;
  CHECK(!allow_known_features(next, view));
  view.peers.back().meta.features = wire::own_features;
  CHECK(allow_known_features(next, view));
}

}  // namespace coterie::features_test
