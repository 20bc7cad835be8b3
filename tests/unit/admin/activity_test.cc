#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <map>
#include <sstream>

#include <nlohmann/json.hpp>

#include "node/ports/admin/api/activity_admin.h"
#include "node/ports/admin/metrics/metrics.h"
#include "storage/records/key.h"
#include "tests/unit/admin/samples.h"

using namespace coterie;
using namespace coterie::admin;

namespace {

/// Returns a status in which each shard has served a Redis read, and each metric has a line.
NodeStatus busy_status() {
  NodeStatus status = admin_samples::status_of();
  status.tls.certificates.push_back({.what = "node"});
  status.clock.peers.push_back({.node = admin_samples::node_id(2)});
  for (ShardStatus& shard : status.shards) {
    shard.purge.waiting[admin_samples::node_id(2)] = {};
    shard.requests.series.push_back({BucketId{1}, "redis", activity::Operation::read, {}});
    shard.requests.series[0].latencies.add(std::chrono::milliseconds(1 + shard.shard.value));
  }
  return status;
}

void use_key(NodeStatus& status, BytesView key) {
  activity::Subject subject{.bucket = BucketId{1}};
  subject.key.assign(key);
  subject.sort_key.assign(key);
  activity::Report& report = status.shards[0].requests;
  report.hot_keys.push_back({subject, 100.0 - static_cast<double>(report.hot_keys.size())});
  report.sibling_keys.push_back({.subject = subject, .siblings = 2});
  report.slow_requests.push_back({.subject = subject});
}

/// Returns the names of the labels in a line of a metric, such as "shard, state".
std::string label_names(const std::string& line) {
  std::string out;
  for (auto end = line.find("=\""); end != std::string::npos; end = line.find("=\"", end + 1)) {
    const auto start = line.find_last_of("{,", end) + 1;
    const std::string label = line.substr(start, end - start);
    if (label != "le") out += (out.empty() ? "" : ", ") + label;
  }
  return out;
}

std::string metrics_table(const std::string& metrics) {
  struct Row {
    std::string type, labels, help;
  };
  std::map<std::string, Row> rows;
  std::istringstream lines(metrics);
  std::string metric;
  for (std::string line, word; std::getline(lines, line);) {
    if (line.starts_with("#")) {
      std::istringstream words(line.substr(1));
      words >> word >> metric >> std::ws;
      std::getline(words, word == "HELP" ? rows[metric].help : rows[metric].type);
    } else {
      rows[metric].labels = label_names(line);
    }
  }
  std::ostringstream out;
  for (const auto& [each, row] : rows) {
    out << "| `" << each << "` | " << row.type << " | " << row.labels << " | " << row.help
        << " |\n";
  }
  return out.str();
}

}  // namespace

TEST_CASE("docs/reference/metrics.md lists the metrics of the code") {
  std::ifstream file(COTERIE_METRICS_DOCUMENT);
  const std::string page{std::istreambuf_iterator<char>(file), {}};
  const std::string head = "| labels | meaning |\n|---|---|---|---|\n";
  REQUIRE(page.contains(head));
  NodeStatus status = busy_status();
  status.view = admin_samples::status_with_sites({"east", "west"}).view;
  admin_samples::add_city_index(status);
  status.autopilot_holds = {{"budget", "", true}};
  const FeedReport feeds[] = {
      {.bucket = "events", .readers = {{.name = "index", .lag = std::chrono::seconds(1)}}}};
  const BucketReport buckets[] = {{.bucket = {.name = "cache"}}};
  const std::string wanted =
      page.substr(0, page.find(head)) + head +
      metrics_table(metrics_text(status, judge(facts_of(status)), feeds, buckets));
  if (std::getenv("COTERIE_WRITE_DOCS") != nullptr) {
    std::ofstream(COTERIE_METRICS_DOCUMENT) << wanted;
  } else if (page != wanted) {
    FAIL("the table is out of date; run this test with COTERIE_WRITE_DOCS=1");
  }
}

TEST_CASE("latencies are summed over the shards, and left out while a shard is silent") {
  NodeStatus status = busy_status();
  const auto has = [&](const std::string& end) {
    return metrics_text(status, judge(facts_of(status)))
        .contains(R"({bucket="default",operation="read",protocol="redis")" + end);
  };
  CHECK(has(",le=\"0.0005\"} 0\n"));
  CHECK(has(",le=\"0.001\"} 1\n"));
  CHECK(has(",le=\"+Inf\"} 2\n"));
  CHECK(has("} 0.003\n"));
  status.shards.pop_back();
  CHECK(!has(""));
}

TEST_CASE("the activity shows only the keys that the user may read") {
  NodeStatus status = busy_status();
  use_key(status, "secret");
  status.shards[0].anti_entropy.command.emplace().keys = {
      {.key = *encode_key({.bucket = BucketId{1}, .partition_key = "secret"})}};
  use_key(status, "open\xff");
  use_key(status, "open" + Bytes(59, 'x') + "\xc3\xa4");
  const std::string text =
      activity_document(status, {{admin_samples::node_id(2), activity_report(status)}},
                        [](std::string_view bucket, BytesView key) {
                          return bucket == "default" && key.starts_with("open");
                        },
                        {});
  CHECK(!text.contains("secret"));
  auto hot = nlohmann::json::parse(text)["nodes"][1]["hot_keys"];
  CHECK(hot[0].dump() == R"({"bucket":"default","partition":0,"per_second":100.0})");
  CHECK(hot[1]["key_base64"] == "b3Blbv8=");
  CHECK(hot[2]["key"] == "open" + Bytes(59, 'x'));
  CHECK(hot[2]["key_is_cut"] == true);
}

TEST_CASE("the activity says why a node has no report") {
  const auto error_of = [](const Result<std::string>& report) {
    auto nodes = nlohmann::json::parse(
        activity_document(busy_status(), {{admin_samples::node_id(2), report}},
                          [](std::string_view, BytesView) { return true; }, {}))["nodes"];
    CHECK(nodes[2]["error"]["code"] == "down");
    return nodes[1]["error"];
  };
  CHECK(error_of(fail(ErrorCode::unsupported_version, "old"))["code"] == "old_version");
  CHECK(error_of(fail(ErrorCode::unavailable, "late"))["code"] == "silent");
  CHECK(error_of("[1")["code"] == "silent");
  CHECK(error_of("{\"deep\":" + Bytes(50000, '[') + Bytes(50000, ']') + "}").is_null());
}

TEST_CASE("a node reports its activity before it has a cluster") {
  NodeStatus status = admin_samples::status_of();
  status.view = nullptr;
  status.shards.clear();
  auto all = nlohmann::json::parse(
      activity_document(status, {{status.node, activity_report(status)}}, nullptr, {}));
  CHECK(all["nodes"][0]["documents"]["status"]["verdict"]["level"] == "forming");
}
