#include "node/ports/admin/health/tenants.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "node/config/cluster_settings.h"
#include "node/ports/admin/api/bucket_orders.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/metrics/metrics.h"
#include "tests/unit/admin/samples.h"
#include "tools/cluster_admin/commands/bucket_command.h"
#include "tools/cluster_admin/views/status_merge.h"
#include "tools/cluster_admin/views/views.h"

namespace coterie::tenants_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;
using namespace coterie::admin_tool;
using Json = nlohmann::ordered_json;

void change_epoch(NodeStatus& status, const std::function<void(EpochContents&)>& change) {
  auto view = std::make_shared<RingView>(*status.view);
  EpochContents contents = view->epoch->contents();
  change(contents);
  view->epoch = std::make_shared<const Epoch>(Epoch::make(contents).value());
  status.view = view;
}

/// Returns the status of a node whose bucket has a rate limit. Its second shard reports `held`.
NodeStatus holding(std::uint64_t node, tenants::HeldBack held) {
  NodeStatus status = status_of(node);
  change_epoch(status, [](EpochContents& contents) {
    contents.buckets[0].max_requests_per_second = 1000;
    contents.buckets[0].max_bytes_per_second = 10 << 20;
  });
  held.bucket = BucketId{1};
  status.shards[1].held_back = {held};
  return status;
}

std::string merged(const std::array<tenants::HeldBack, 3>& held) {
  const auto answer = [&held](std::uint64_t node) {
    const NodeStatus status = holding(node, held.at(node - 1));
    return Fetched{
        .status = 200, .body = status_document(status, judge(facts_of(status)), {}), .at = {}};
  };
  return merge_status(answer(1), {{to_hex(node_id(2)), answer(2)}, {to_hex(node_id(3)), answer(3)}})
      .value();
}

TEST_CASE("status names a bucket that any node holds back, once, and still ends with 0") {
  const tenants::HeldBack past{.delayed = 9, .refused = 9, .rate_limited = 9};
  const tenants::HeldBack rate{.is_over_rate = true};
  const tenants::HeldBack share{.is_over_share = true};
  const auto headline = [](const std::string& document) {
    const Rendered view = status_view(document, false).value();
    CHECK(view.is_well);
    return view.text.substr(0, view.text.find('\n'));
  };
  CHECK(headline(merged({past, past, past})).starts_with("all is well"));
  for (const std::string& document : {merged({rate, rate, rate}), merged({past, past, rate})}) {
    CHECK(headline(document) ==
          "bucket default is held back at its limit of 1000 requests and 10MiB per second; to "
          "allow more, run `cluster-admin bucket set default` with a higher --max-rate");
  }
  const std::string document = merged({share, past, share});
  CHECK(headline(document).ends_with("wait or are refused at node 11111111, node 33333333"));
  const Json problems = Json::parse(document).at("problems");
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].at("code") == "bucket_over_share");
  CHECK(problems[0].at("bucket") == "default");
  CHECK(problems[0].at("nodes").size() == 2);
  CHECK(Json::parse(merged({share, rate, share})).at("problems").size() == 2);
}

TEST_CASE("no notice names a removed limit or a deleted bucket, and their number is bounded") {
  NodeStatus status = status_of();
  status.shards[0].held_back = {{.bucket = BucketId{1}, .is_over_rate = true}};
  for (std::uint32_t id = 2; id < 100; ++id) {
    status.shards[0].held_back.push_back({.bucket = BucketId{id}, .is_over_share = true});
  }
  CHECK(judge(facts_of(status)).problems.empty());
  change_epoch(status, [](EpochContents& contents) {
    for (std::uint32_t id = 2; id < 100; ++id) {
      contents.buckets.push_back({.id = BucketId{id}, .name = std::to_string(id)});
    }
  });
  const Verdict verdict = judge(facts_of(status));
  CHECK(verdict.problems.size() == held_back_notices_most + 1);
  CHECK(verdict.problems.back().code == "more_buckets_held_back");
}

TEST_CASE("the metrics of a bucket that is held back are sums over all shards") {
  NodeStatus status = holding(1, {.delayed = 1, .refused = 2, .rate_limited = 3});
  status.shards[0].held_back = {{BucketId{1}, 10, 20, 30, true, false}};
  const auto has = [&status](const std::string& line) {
    return metrics_text(status, judge(facts_of(status))).contains("\ncoterie_bucket_" + line);
  };
  CHECK(has("requests_delayed_total{bucket=\"default\"} 11\n"));
  CHECK(has("requests_refused_total{bucket=\"default\"} 22\n"));
  CHECK(has("requests_rate_limited_total{bucket=\"default\"} 33\n"));
  CHECK(has("held_back{bucket=\"default\",reason=\"share\"} 1\n"));
  CHECK(has("held_back{bucket=\"default\",reason=\"rate\"} 0\n"));
  CHECK(has("max_requests_per_second{bucket=\"default\"} 1000\n"));
  status.shards.pop_back();
  CHECK_FALSE(has("requests_delayed_total"));
}

TEST_CASE("rate limits pass through orders, files and the list of buckets") {
  const auto set = [](const char* key, const char* value) -> std::optional<StatedRate> {
    const auto order = bucket_order({{"action", "set_bucket"}, {"name", "a"}, {key, value}}, 3);
    if (!order) return std::nullopt;
    return std::get<topology::SetBucket>(*order).settings.max_rate;
  };
  CHECK((set("max_requests_per_second", "7").value() == StatedRate{.requests = 7}));
  CHECK((set("max_requests_per_second", "none").value() == StatedRate{.requests = 0}));
  CHECK((set("max_bytes_per_second", "2kB").value() == StatedRate{.bytes = 2000}));
  CHECK_FALSE(set("max_requests_per_second", "2kB"));
  CHECK_FALSE(set("max_bytes_per_second", "-1"));

  const NodeStatus status = holding(1, {});
  const std::string list = buckets_view(ring_document(status, PartitionId{0}), false)->text;
  CHECK(list.ends_with("1000/s,10MiB/s\n"));

  const std::string file = "[node]\ndata_directory = \"d\"\n[[bucket]]\nname = \"default\"\n";
  CHECK_FALSE(parse_config(file + "max_bytes_per_second = \"2TB\"\n", "node.toml"));
  const auto config = parse_config(file + "max_bytes_per_second = \"1MB\"\n", "node.toml");
  REQUIRE(config);
  const auto ignored = ignored_settings(*config, *status.view->epoch);
  REQUIRE(ignored.size() == 1);
  CHECK(ignored[0].ends_with("cluster-admin bucket set default --max-rate 1MB/s"));
}

}  // namespace coterie::tenants_test
