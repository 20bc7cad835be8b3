#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "node/ports/admin/api/activity_admin.h"
#include "node/ports/admin/api/bucket_orders.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/indexes/index_orders.h"
#include "node/ports/admin/indexes/index_reports.h"
#include "node/ports/admin/metrics/metrics.h"
#include "tests/unit/admin/samples.h"
#include "tools/cluster_admin/commands/index_command.h"

namespace coterie::indexes_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;
using Json = nlohmann::ordered_json;
using State = index::Status::State;

/// Returns the status of a node whose first shard has built the index. The second has `state`.
NodeStatus indexing(std::uint64_t node, State state = State::ready) {
  NodeStatus status = status_of(node);
  const std::uint64_t id = add_city_index(status);
  status.shards[0].indexes = {{BucketId{1}, id, State::ready, 1, {10, 500, 2, -1}}};
  status.shards[1].indexes = {{BucketId{1}, id, state, state == State::ready ? 1 : 0.25, {5}}};
  return status;
}

activity::NodeReports reports_of(const std::vector<NodeStatus>& nodes) {
  activity::NodeReports out;
  for (const NodeStatus& each : nodes) out.emplace(each.node, activity_report(each));
  return out;
}

std::string listed(const std::vector<NodeStatus>& nodes) {
  return indexes_document(*nodes.front().view->epoch, reports_of(nodes));
}

TEST_CASE("an index has the counts of one copy, and the worst state of all shards") {
  const auto row = [](const NodeStatus& third) {
    return Json::parse(listed({indexing(1), indexing(2), third})).at("indexes").at(0);
  };
  CHECK(row(indexing(3)).dump() ==
        R"({"bucket":"default","name":"by_city","fields":["address.city","age"],"terms":"plain",)"
        R"("state":"ready","progress":1.0,"outdated":false,"entries":15,"bytes":500,"missing":2,)"
        R"("wide":0,"values":0,"not_json":0,"field_values":[)"
        R"({"other_texts":0,"number_texts":0,"time_texts":0,"unfit":0,"null":0},)"
        R"({"other_texts":0,"number_texts":0,"time_texts":0,"unfit":0,"null":0}],)"
        R"("exact":false,"examples":[]})");
  CHECK(row(indexing(3, State::building)).at("progress") == 0.25);
  CHECK(row(indexing(3, State::blocked)).at("state") == "blocked");
  CHECK(row(status_of(3)).at("state") == "building");
  NodeStatus slow = indexing(3);
  slow.shards.pop_back();
  CHECK(row(slow).at("state") == "building");
}

TEST_CASE("the list of indexes names silent members, and shows a dropped index") {
  const auto view = [](const std::string& document) {
    return admin_tool::indexes_view(document, false).value();
  };
  const std::string text = view(listed({indexing(1), indexing(2, State::building)})).text;
  CHECK(text.contains("building 25 %"));
  CHECK(text.ends_with("are not counted: 33333333\n"));
  CHECK(view(listed({status_of(1), indexing(2, State::dropping)})).text.contains("(dropped)"));
  CHECK(view(listed({status_of(1), indexing(2)})).text.starts_with("there are no indexes"));
  CHECK_FALSE(view(listed({indexing(1, State::blocked)})).is_well);
}

TEST_CASE("only a user who may read a record sees it among the examples of an index") {
  NodeStatus node = indexing(1);
  node.shards[0].indexes[0].examples = {{index::Flaw::no_field, "open", "\xff"},
                                        {index::Flaw::no_field, "secret", ""}};
  const auto reports = reports_of({node, indexing(2), indexing(3)});
  const auto may_read = [](std::string_view bucket, BytesView key) {
    return bucket == "default" && key == "open";
  };
  const std::string document = indexes_document(*node.view->epoch, reports, may_read);
  CHECK(!document.contains("secret"));
  CHECK(!activity_document(node, reports, may_read, {}).contains("secret"));
  CHECK(admin_tool::indexes_view(document, false)
            .value()
            .text.contains(
                R"(no field address.city; for example "open" with the sort key "/w==" (Base64))"));
}

TEST_CASE("the list says when an index cannot answer, or lacks entries after an upgrade") {
  const auto view = [](const NodeStatus& third) {
    return admin_tool::indexes_view(listed({indexing(1), indexing(2), third}), false).value();
  };
  CHECK_FALSE(view(indexing(3, State::overfull)).is_well);
  CHECK(view(indexing(3, State::overfull)).text.contains("Queries fail"));
  NodeStatus upgraded = indexing(3);
  upgraded.shards[1].indexes[0].is_outdated = true;
  CHECK(view(upgraded).text.contains("queries may miss records"));
}

TEST_CASE("a member that is starting, or whose store has stopped, counts as silent") {
  NodeStatus starting = indexing(2);
  starting.shards.clear();
  starting.config.storage.key_file = "keys";
  NodeStatus stopped = indexing(3, State::building);
  stopped.shards[1].store.state = StoreState::stopped;
  const std::vector<NodeStatus> nodes = {indexing(1), starting, stopped};
  const Json all = Json::parse(listed(nodes));
  CHECK(all.at("indexes").at(0).at("state") == "ready");
  CHECK(all.at("silent").size() == 2);
  CHECK(survey_indexes(*starting.view->epoch, reports_of(nodes)).encrypting.size() == 1);
}

TEST_CASE("status and metrics show a blocked index") {
  CHECK(judge(facts_of(indexing(1, State::building))).problems.empty());
  const NodeStatus status = indexing(1, State::blocked);
  const Verdict verdict = judge(facts_of(status));
  REQUIRE(verdict.problems.size() == 1);
  CHECK(verdict.problems[0].code == "index_blocked");
  CHECK(verdict.text.contains("by_city"));
  const std::string page = metrics_text(status, verdict);
  CHECK(page.contains("coterie_index_built{bucket=\"default\",index=\"by_city\"} 0\n"));
  CHECK(page.contains("coterie_index_entries{bucket=\"default\",index=\"by_city\"} 15\n"));
}

TEST_CASE("orders for indexes are checked before the ring gets them") {
  std::vector<NodeStatus> nodes = {status_of(1), status_of(2)};
  std::vector<topology::Order> orders;
  Source source;
  source.activity = [&] { return reports_of(nodes); };
  source.order = [&](const topology::Order& order) {
    orders.push_back(order);
    return topology::Answer{.epoch = nodes[0].view->epoch};
  };
  const auto error_of = [&](const std::string& more) {
    HttpRequest request;
    request.body = R"({"bucket":"default","name":"n",)" + more + "}";
    const auto answer = act_on_indexes(nodes[0], request, source);
    return answer ? std::string() : answer.error().message;
  };
  CHECK(error_of(R"("fields":"a")").contains("\"fields\""));
  CHECK(error_of(R"("fields":["a"],"terms":1)").contains("\"terms\""));
  CHECK(error_of(R"("fields":["a"],"sparse":true)").contains("\"sparse\""));
  CHECK(error_of(R"("fields":["a"],"unique":true)").contains("linearizable"));
  CHECK(error_of(R"("text":true)").contains("full-text"));
  CHECK(error_of(R"("action":"drop")").contains("\"confirmed\""));
  CHECK(error_of(R"("fields":["a"])").empty());
  nodes[1].config.storage.key_file = "keys";
  CHECK(error_of(R"("fields":["a"])").starts_with("node 22222222 encrypts"));
  CHECK(error_of(R"("fields":["a"],"terms":"hashed")").empty());
  CHECK(error_of(R"("action":"drop","confirmed":true)").empty());
  REQUIRE(orders.size() == 3);
  CHECK(std::get<topology::CreateIndex>(orders[1]).index.form == TermForm::hashed);
  CHECK(std::get<topology::DropIndex>(orders[2]).name == "n");
}

TEST_CASE("a staging bucket takes the indexes that the ring's document shows") {
  NodeStatus status = status_of();
  add_city_index(status, TermForm::shown);
  const Json ring = Json::parse(ring_document(status, PartitionId{0}));
  const std::string text = ring.at("buckets").at(0).at("indexes").dump();
  const auto order = staging_order({{"name", "0"}, {"revision_base", "0"}, {"indexes", text}}, 3);
  std::vector<Index> wanted = status.view->epoch->contents().buckets[0].indexes;
  wanted[0].id = 0;
  CHECK((std::get<topology::CreateBucket>(order.value()).bucket.indexes == wanted));
  CHECK_FALSE(staging_order({{"name", "0"}, {"revision_base", "0"}, {"indexes", "[1]"}}, 3));
}

}  // namespace coterie::indexes_test
