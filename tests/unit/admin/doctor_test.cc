#include <doctest/doctest.h>

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "node/ports/admin/api/activity_admin.h"
#include "node/ports/admin/api/documents.h"
#include "tests/unit/admin/samples.h"
#include "tools/cluster_admin/doctor/bundle.h"
#include "tools/cluster_admin/doctor/report.h"

namespace coterie::doctor_test {

using namespace coterie::admin_tool::doctor;
using Json = nlohmann::ordered_json;
using Texts = std::vector<std::string>;

namespace {

constexpr std::int64_t day_s = 86400;

/// Returns a busy and healthy cluster in one zone. Its nodes have the ids a, b, c and so on.
Examination healthy(std::uint64_t nodes = 4) {
  Examination out{.replicas = 3, .partitions = 64, .buckets = 2};
  for (std::uint64_t i = 0; i < nodes; ++i) {
    out.nodes.push_back({.id = std::string(1, static_cast<char>('a' + i)),
                         .build = "1.0",
                         .partitions = 3 * 64 / nodes,
                         .clock_ahead_ms = 0,
                         .certificates_left_s = {{"node", 31 * day_s}},
                         .disk = {300, 1000},
                         .data = {300, 100000},
                         .memory = {70, 100},
                         .work = Work{.cpu_share = 0.4, .requests_a_second = 1000}});
  }
  return out;
}

bool is_quiet(const Examination& cluster) {
  return diagnose(cluster).findings.empty();
}

Finding only_finding(const Examination& cluster, const std::string& code, const std::string& node) {
  const auto findings = diagnose(cluster).findings;
  REQUIRE(findings.size() == 1);
  CHECK(findings[0].code == code);
  CHECK(findings[0].node == node);
  CHECK_FALSE(findings[0].remedy.empty());
  return findings[0];
}

/// Returns the /v1/activity of a node that has done nothing.
Json idle_activity(const NodeStatus& status) {
  return Json::parse(admin::activity_document(
      status, {{status.node, admin::activity_report(status)}}, [](auto...) { return true; }, {}));
}

}  // namespace

TEST_CASE("doctor proposes a compaction only if much space would come back") {
  constexpr std::uint64_t mib = 1U << 20;
  Examination cluster = healthy();
  for (auto& node : cluster.nodes) {
    node.shards = 2;
    node.disk = {3000 * mib, 10000 * mib};
  }
  cluster.nodes[0].reclaimable = {90 * mib, 100 * mib};
  cluster.nodes[1].reclaimable = {1000 * mib, 2500 * mib};
  CHECK(is_quiet(cluster));
  cluster.nodes[2].reclaimable = {2000 * mib, 2500 * mib};
  CHECK(only_finding(cluster, "unused_space", "c").commands == Texts{"cluster-admin compact c"});
}

TEST_CASE("doctor names the node for which many tombstones wait") {
  auto status = admin_samples::status_of();
  const NodeId away = admin_samples::node_id(3);
  const auto examined = [&](std::uint64_t records) {
    status.shards[0].purge.waiting[away] = {.records = records, .since = {}};
    return examine({.status = admin::status_document(status, {}, {})}).value();
  };
  CHECK(is_quiet(examined(99'999)));
  CHECK(only_finding(examined(100'000), "purge_waits", to_hex(away)).text.starts_with("100,000 "));
}

TEST_CASE("doctor finds nothing in a healthy cluster, busy or idle") {
  CHECK(is_quiet({}));
  for (const std::uint64_t nodes : {1U, 3U, 6U}) {
    auto cluster = healthy(nodes);
    CHECK(is_quiet(cluster));
    for (auto& node : cluster.nodes) node.work = Work{};
    CHECK(is_quiet(cluster));
    cluster.nodes[0].work->cpu_share = 0.6;  // a scrub, for example
    CHECK(is_quiet(cluster));
  }
}

TEST_CASE("doctor blames the clock that differs from the others") {
  auto cluster = healthy(3);
  cluster.nodes[1].clock_ahead_ms = 200;
  CHECK(only_finding(cluster, "clock_drifts", "b").text.contains("200 ms ahead"));
  cluster.nodes[2].clock_ahead_ms = 200;
  CHECK(only_finding(cluster, "clock_drifts", "a").text.contains("200 ms behind"));
  SUBCASE("unless slow answers explain the difference") {
    cluster.nodes[1].clock_error_ms = cluster.nodes[2].clock_error_ms = 150;
    CHECK(is_quiet(cluster));
  }
  SUBCASE("unless status has reported it") {
    cluster.problems = {{.code = "clock_clamped", .text = "wrong"}};
    CHECK(diagnose(cluster).findings.size() == 1);
  }
}

TEST_CASE("doctor names the nodes of each version") {
  auto cluster = healthy();
  cluster.nodes[2].build = "1.1";
  CHECK(only_finding(cluster, "mixed_versions", "").text.ends_with("1.0 on a b d; 1.1 on c"));
}

TEST_CASE("doctor warns of certificates a month before they expire") {
  auto cluster = healthy();
  auto& left_s = cluster.nodes[1].certificates_left_s;
  left_s = {{"node", 29 * day_s}};
  CHECK(only_finding(cluster, "certificate_expires", "b").severity == Severity::warning);
  left_s = {{"authority", -3 * day_s}};
  const auto expired = only_finding(cluster, "certificate_expires", "b");
  CHECK(expired.severity == Severity::critical);
  CHECK(expired.text == "a certificate in tls.authority of node b expired 3 d ago");
}

TEST_CASE("doctor warns of each limit before it is reached") {
  const std::pair<const char*, Usage ExaminedNode::*> all[] = {
      {"disk_limit", &ExaminedNode::disk},
      {"data_limit", &ExaminedNode::data},
      {"memory_limit", &ExaminedNode::memory},
      {"descriptor_limit", &ExaminedNode::descriptors},
      {"connection_limit", &ExaminedNode::connections},
      {"hint_limit", &ExaminedNode::hints}};
  for (const auto& [code, usage] : all) {
    auto cluster = healthy(1);
    cluster.nodes[0].*usage = {79, 100};
    CHECK(is_quiet(cluster));
    cluster.nodes[0].*usage = {91, 100};
    CHECK(only_finding(cluster, code, "a").severity == Severity::warning);
    cluster.nodes[0].*usage = {99, 100};
    CHECK(only_finding(cluster, code, "a").severity == Severity::critical);
  }
  only_finding({.buckets = limits::buckets - 100}, "bucket_limit", "");
}

TEST_CASE("doctor names the keys with the most siblings") {
  auto cluster = healthy();
  cluster.siblings_by_key = {{"few", 3}};
  CHECK(is_quiet(cluster));
  cluster.siblings_by_key = {{"few", 3}, {"many", 12}, {"most", 40}};
  CHECK(only_finding(cluster, "siblings_grow", "").keys ==
        Texts{"40 siblings: most", "12 siblings: many"});
}

TEST_CASE("doctor finds a slow node only if its peers agree and have measured enough") {
  const auto seen = [](std::uint64_t requests, double by_a_ms, double by_b_ms) {
    auto cluster = healthy(3);
    cluster.comparisons = {{.timings = {{"b", requests, 1}, {"c", requests, by_a_ms}}},
                           {.timings = {{"a", requests, 1}, {"c", requests, by_b_ms}}},
                           {.timings = {{"a", requests, 30}, {"b", requests, 40}}}};
    return cluster;
  };
  CHECK(
      only_finding(seen(100, 30, 30), "slow_node", "c").text.contains("30.0 ms to store a write"));
  CHECK(is_quiet(seen(100, 30, 1)));
  CHECK(is_quiet(seen(100, 4, 4)));
  CHECK(is_quiet(seen(3, 30, 30)));
  CHECK(diagnose(seen(3, 30, 30)).unchecked.size() == 1);
}

TEST_CASE("doctor reports a node that refuses requests or has no CPU left") {
  auto cluster = healthy(1);
  SUBCASE("refusals") {
    cluster.nodes[0].work->refused_a_second = 50;
  }
  SUBCASE("CPU") {
    cluster.nodes[0].work->cpu_share = 0.95;
  }
  only_finding(cluster, "overloaded", "a");
}

TEST_CASE("doctor gives half the weight to a node with half the capacity") {
  auto cluster = healthy();
  SUBCASE("CPU") {
    cluster.nodes[1].work->cpu_share = 0.8;
  }
  SUBCASE("disk") {
    cluster.nodes[1].disk.most = 500;
  }
  CHECK(only_finding(cluster, "uneven_load", "b").commands ==
        Texts{"cluster-admin weight a 20", "cluster-admin weight b 10", "cluster-admin weight c 20",
              "cluster-admin weight d 20", "cluster-admin plan"});
  cluster.is_settled = false;
  CHECK(is_quiet(cluster));
}

TEST_CASE("doctor proposes no weights while the autopilot balances") {
  auto cluster = healthy();
  cluster.nodes[1].work->cpu_share = 0.8;
  cluster.balances_itself = true;
  CHECK(only_finding(cluster, "uneven_load", "b").commands == Texts{"cluster-admin autopilot"});
}

TEST_CASE("doctor compares the load only inside a site") {
  auto cluster = healthy();
  for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
    cluster.nodes[i].site = i < 2 ? "east" : "west";
    if (i < 2) cluster.nodes[i].work->cpu_share = 0.8;
  }
  CHECK(is_quiet(cluster));
  cluster.nodes[0].work->cpu_share = 0.1;
  only_finding(cluster, "uneven_load", "b");
}

TEST_CASE("doctor proposes no weights where they cannot help") {
  auto cluster = healthy();
  std::string code = "uneven_load";
  SUBCASE("every node holds all data") {
    cluster = healthy(3);
  }
  SUBCASE("the node is alone in one of three zones") {
    cluster.nodes[0].zone = "east";
    cluster.nodes[1].zone = "west";
    for (auto& node : cluster.nodes) node.partitions = node.zone.empty() ? 32 : 64;
  }
  SUBCASE("one key is hot") {
    cluster.requests_a_second_by_key = {{"hot", 900}, {"warm", 100}};
    code = "hot_key";
  }
  SUBCASE("the clients prefer the node") {
    cluster.nodes[1].work->requests_a_second = 9000;
    code = "uneven_clients";
  }
  cluster.nodes[1].work->cpu_share = 0.8;
  CHECK(only_finding(cluster, code, "b").commands.empty());
}

TEST_CASE("doctor prints the worst finding first, with its remedy") {
  auto cluster = healthy();
  cluster.problems = {{.code = "node_dead", .text = "node e is dead"}};
  cluster.nodes[0].descriptors = {1024, 1024};
  const auto text = report_text(diagnose(cluster), false);
  CHECK(text.starts_with("critical: node a has reached 100 % of its file descriptors"));
  CHECK(text.contains("\n  Raise LimitNOFILE"));
  CHECK(text.contains("\nwarning: node e is dead\n\n2 findings"));
}

TEST_CASE("doctor computes rates only within one run of a node") {
  const auto status = admin_samples::status_of();
  const Json before = idle_activity(status);
  Json after = before;
  Json& node = after["nodes"][0];
  node["uptime_ms"] = node["uptime_ms"].get<int>() + 2000;
  node["cpu"] = {{"seconds", 2}, {"cores", 4}};
  node["latency"]["get"]["count"] = 500;
  after["nodes"][1]["error"]["code"] = "old_version";
  const auto examined = [&] {
    return examine({.status = admin::status_document(status, {}, {}),
                    .activity_before = before.dump(),
                    .activity = after.dump()})
        .value();
  };
  CHECK(examined().nodes[0].work.value().cpu_share == 0.25);
  CHECK(examined().nodes[0].work.value().requests_a_second == 250);
  only_finding(examined(), "mixed_versions", "");
  node["run"] = "another";
  CHECK_FALSE(examined().nodes[0].work);
  CHECK_FALSE(examine({.status = "{}"}));
}

TEST_CASE("doctor does not blame few requests if the node reports no activity") {
  const auto cluster =
      examine({.status = admin::status_document(admin_samples::status_of(), {}, {})});
  CHECK(diagnose(cluster.value()).unchecked.back().contains("did not report"));
}

TEST_CASE("a bundle drops keys at any depth, and documents that it cannot read") {
  const auto text = bundle_document(
      {{.name = "activity",
        .text = R"({"a":[{"key":"private","sort_key_base64":"private","n":1}]})"},
       {.node = "a", .name = "repair", .text = R"({"command":{"keys":["private"]}})"},
       {.node = "b", .name = "repair", .text = R"({"key":"private)"},
       {.node = "c", .name = "repair", .text = fail(ErrorCode::unavailable, "no answer")}});
  CHECK_FALSE(text.contains("private"));
  CHECK(Json::parse(text)["activity"].dump() == R"({"a":[{"n":1}]})");
  CHECK(Json::parse(text)["missing"].size() == 2);
}

}  // namespace coterie::doctor_test
