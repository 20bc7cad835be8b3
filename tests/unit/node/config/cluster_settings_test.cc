#include "node/config/cluster_settings.h"

#include <doctest/doctest.h>

#include "tests/unit/node/samples.h"

namespace coterie::cluster_settings_test {

namespace {

Config config_with(const std::string& cluster) {
  const auto config = parse_config("[node]\ndata_directory = \"d\"\n" + cluster, "node.toml");
  REQUIRE_MESSAGE(config, config.error().message);
  return *config;
}

}  // namespace

TEST_CASE("what the file states and the cluster has otherwise is named, with what holds") {
  const auto lines = ignored_settings(config_with(R"([cluster]
replicas = 5
partitions = 16
[[bucket]]
name = "commit"
r = 3
w = 3
durability = "interval"
[[bucket]]
name = "pages"
kind = "linearizable"
)"),
                                      *sample_epoch());
  const std::string ignored = " in the configuration is ignored, because the cluster uses ";
  const std::string no_bucket =
      "the cluster has no bucket \"pages\" although the configuration contains it; to create it, "
      "run: cluster-admin bucket create pages --kind linearizable";
  const std::vector<std::string> expected{
      "cluster.replicas = 5" + ignored +
          "3; remove the line; only `cluster-admin replicas` changes the number",
      "bucket.commit.r = 3" + ignored +
          "2; to change it, run: cluster-admin bucket set commit --r 3",
      "bucket.commit.w = 3" + ignored +
          "2; to change it, run: cluster-admin bucket set commit --w 3",
      "bucket.commit.durability = \"interval\"" + ignored +
          "\"commit\"; it cannot be changed after the bucket was created",
      no_bucket};
  CHECK(lines == expected);
}

TEST_CASE("what the file leaves to defaults is the cluster's to say") {
  CHECK(ignored_settings(config_with(""), *sample_epoch(1)).empty());
  const auto known = config_with("[[bucket]]\nname = \"interval\"\n");
  CHECK(ignored_settings(known, *sample_epoch(1)).empty());
}

TEST_CASE("a configuration with the cluster's part is the rest of the file, and what holds") {
  const auto held = with_cluster(config_with("[log]\nlevel = \"warn\"\n"), *sample_epoch(1));
  CHECK(held.log.level == "warn");
  CHECK(held.cluster.replicas == 1);
  CHECK(held.cluster.partitions == 16);
  REQUIRE(held.buckets.size() == 2);
  CHECK(held.buckets[0].name == "commit");
}

}  // namespace coterie::cluster_settings_test
