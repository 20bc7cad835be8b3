#include <doctest/doctest.h>

#include "node/ports/admin/api/autopilot_admin.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/metrics/metrics.h"
#include "tests/unit/admin/served_routes.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/doctor/examination.h"
#include "tools/cluster_admin/views/autopilot_views.h"
#include "tools/cluster_admin/views/status_merge.h"

namespace coterie::autopilot_admin_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;

namespace {

constexpr autopilot::Policy healing{.replace_after = std::chrono::minutes(30)};

NodeStatus piloted(const autopilot::Policy& policy, std::uint64_t self = 1) {
  NodeStatus status = status_of(self);
  auto view = std::make_shared<RingView>(*status.view);
  EpochContents contents = view->epoch->contents();
  contents.autopilot.policy = policy;
  view->epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
  status.view = std::move(view);
  return status;
}

/// Partition 5 is too hot, and two nodes report its key.
Source with_hot_key(const NodeStatus& status) {
  Source source;
  source.advise = [epoch = status.view->epoch] {
    return Autopilot::Advice{epoch, {.too_hot = {PartitionId{5}}}, {}};
  };
  source.activity = [] {
    const std::string report = R"({"hot_keys": [
        {"bucket": "b", "partition": 5, "key": "hot\u001b[2J", "key_is_cut": false, "per_second": 40},
        {"bucket": "b", "partition": 6, "key": "other", "key_is_cut": false, "per_second": 90}]})";
    return activity::NodeReports{{node_id(1), report}, {node_id(2), report}};
  };
  return source;
}

admin_tool::Fetched fetched(const NodeStatus& status) {
  return {.status = 200, .body = status_document(status, judge(facts_of(status)), {})};
}

}  // namespace

TEST_CASE("the key of a hot partition is named as text, and only to those who may read it") {
  const NodeStatus status = piloted({.balances = true});
  HttpRequest request;
  const auto shown = [&] {
    const auto document = look_at_autopilot(status, request, with_hot_key(status), {});
    return admin_tool::autopilot_view(document.value(), {}).value().text;
  };
  CHECK(shown().contains(R"(80 requests per second: bucket "b", key "hot\u001b[2J")"));
  CHECK_FALSE(shown().contains("\"other\""));
  request.may_read = [](std::string_view, std::string_view) { return false; };
  CHECK(shown().contains("partition 5 is too hot"));
  CHECK_FALSE(look_at_autopilot(status, request, with_hot_key(status), {})->contains("[2J"));
}

TEST_CASE("a bad policy never becomes an order") {
  AnyDoor door;
  for (const auto& [body, why] : std::vector<std::pair<std::string, std::string>>{
           {"{}", "at least one"},
           {R"({"join": true, "dryrun": true})", "is no setting"},
           {R"({"dry_run": ""})", "true or false"},
           {R"({"balance": 1})", "true or false"},
           {R"({"replace_after_seconds": -1})", "whole number"},
           {R"({"patience_seconds": "10m"})", "whole number"}}) {
    const auto answer = door.post("/v1/autopilot", body);
    CHECK(answer.status == 400);
    CHECK_MESSAGE(answer.body.contains(why), answer.body);
  }
  CHECK(door.orders.empty());
}

TEST_CASE("cluster-admin refuses to use the autopilot at a node of an older release") {
  const AnyDoor door;
  const admin_tool::Options options{.node = door.http->address().text()};
  CHECK(admin_tool::check_autopilot_support(options) == admin_tool::exit_degraded);
}

TEST_CASE("the advice for a dead node says what the autopilot will do") {
  NodeStatus status = piloted(healing);
  see(status, 2, wire::Liveness::dead);
  CHECK(judge(facts_of(status)).text.contains("the autopilot gives it up after 30m"));
  see(status, 3, wire::Liveness::dead);
  CHECK(judge(facts_of(status)).text.contains("the autopilot removes nobody"));
  autopilot::Policy advising = healing;
  advising.is_dry_run = true;
  status = piloted(advising);
  see(status, 2, wire::Liveness::dead);
  CHECK_FALSE(judge(facts_of(status)).text.contains("autopilot"));
}

TEST_CASE("status, doctor and metrics show the holds of the member that looks most often") {
  NodeStatus first = piloted(healing);
  first.autopilot_holds = {{"budget", "no more may move", true}, {"settling", "soon", false}};
  NodeStatus second = piloted(healing, 2);
  second.autopilot_holds = {{"upgrade", "long over", true}};
  const auto merged =
      admin_tool::merge_status(fetched(second), {{to_hex(node_id(1)), fetched(first)}}).value();
  const auto view = admin_tool::status_view(merged, false).value();
  CHECK(view.is_well);
  CHECK(view.text.contains("held back (budget): no more may move\n  waiting (settling): soon"));
  CHECK_FALSE(view.text.contains("long over"));
  const auto problems = admin_tool::doctor::examine({.status = merged}).value().problems;
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].code == "autopilot_held");
  CHECK(metrics_text(first, judge(facts_of(first)))
            .contains(R"(coterie_autopilot_holds{code="budget",needs_operator="true"} 1)"));
  CHECK_FALSE(metrics_text(second, judge(facts_of(second))).contains("code=\"upgrade\""));
}

TEST_CASE("a spare that one member misses is no fault") {
  const auto seeing_spare = [](std::uint64_t self, wire::Liveness liveness) {
    NodeStatus status = piloted(healing, self);
    auto view = std::make_shared<RingView>(*status.view);
    view->peers.push_back(view->peers.back());
    view->peers.back().node = node_id(4);
    view->peers.back().liveness = liveness;
    status.view = std::move(view);
    return fetched(status);
  };
  const auto merged =
      admin_tool::merge_status(seeing_spare(1, wire::Liveness::alive),
                               {{to_hex(node_id(2)), seeing_spare(2, wire::Liveness::suspect)}});
  CHECK(admin_tool::status_view(merged.value(), false).value().is_well);
}

TEST_CASE("a metric marks a spare that has found its cluster") {
  NodeStatus status = piloted(healing);
  status.config.node.is_spare = true;
  const auto is_marked = [&status] {
    return metrics_text(status, judge(facts_of(status))).contains("\ncoterie_autopilot_spare 1\n");
  };
  status.names = NodeNames({{.id = to_hex(node_id(2)), .is_alive = true}});
  CHECK_FALSE(is_marked());
  status.view = nullptr;
  status.shards.clear();
  CHECK(is_marked());
  status.names = NodeNames({{.id = to_hex(node_id(2)), .is_alive = false}});
  CHECK_FALSE(is_marked());
}

}  // namespace coterie::autopilot_admin_test
