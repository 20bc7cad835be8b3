#include "tools/cluster_admin/views/plan_views.h"

#include <doctest/doctest.h>

#include <memory>

#include <nlohmann/json.hpp>

#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/api/documents.h"
#include "ring/transition/entries.h"
#include "tests/unit/admin/samples.h"
#include "tools/cluster_admin/commands/removal.h"

using namespace coterie;
using namespace coterie::admin_tool;
using namespace coterie::admin_samples;
using Json = nlohmann::ordered_json;

namespace {

/// Returns a node that will join the three members.
Member newcomer() {
  return {.id = node_id(4), .zone = "d", .weight = 1, .address = "127.0.0.1:7042"};
}

topology::Answer answer_of(std::vector<plan::StagedChange> staged, const plan::PlanFacts& facts,
                           std::size_t nodes = 3) {
  topology::Answer out{.epoch = epoch_of(nodes), .staged = std::move(staged)};
  auto plan = plan::make_plan(*out.epoch, out.staged, {});
  REQUIRE_MESSAGE(plan.has_value(), (plan ? "" : plan.error().message));
  out.report = plan::report_of(*out.epoch, *plan, facts);
  plan->hash = 0x5e12ab0934cd77ef;
  out.plan = *std::move(plan);
  return out;
}

plan::PlanFacts facts() {
  plan::PlanFacts out{.partition_bytes = std::vector<std::uint64_t>(64, 10'000'000),
                      .bytes_a_second = 2'000'000};
  for (std::uint64_t i = 1; i <= 4; ++i) {
    out.free_bytes[node_id(i)] = 5'000'000'000;
    out.shards[node_id(i)] = 2;
  }
  return out;
}

std::string document(const topology::Answer& answer) {
  return admin::changes_document(node_id(1), answer);
}

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("a plan as a document has every number of the report") {
  const auto answer = answer_of({plan::Join{newcomer()}}, facts());
  const auto json = Json::parse(document(answer));
  CHECK(json["format"] == 1);
  CHECK(json["staged"][0]["what"] == "join");
  CHECK(json["staged"][0]["nodes"][0] == to_hex(node_id(4)));
  const auto& plan = json["plan"];
  CHECK(plan["hash"] == "5e12ab0934cd77ef");
  CHECK(plan["bytes"] == answer.report.bytes);
  CHECK(plan["nodes"].size() == 4);
  CHECK(plan["nodes"][3]["gained"] == 48);
  CHECK(plan["nodes"][3]["bytes_needed"] == answer.report.nodes[3].needs.bytes());
  CHECK(plan["nodes"][3]["bytes_to_spare"] == 60'000'000);
  CHECK(plan["pairs"].size() == 3);
  CHECK(plan["steps"].size() == 5);
  CHECK(plan["problems"].empty());
}

TEST_CASE("a plan for people ends with what to type next") {
  const auto view = plan_view(document(answer_of({plan::Join{newcomer()}}, facts())), {});
  REQUIRE(view);
  CHECK(view->is_well);
  CHECK(view->text.starts_with(R"(plan 5e12ab0934cd77ef for epoch 1.1, staged at node 11111111:
  join 44444444 (zone d, weight 1, 127.0.0.1:7042)

node      zone  parts  after  gets  gives   share   after  needs disk  free disk
11111111  a        64     48          -16  33.3 %  25.0 %                5.00 GB
22222222  b        64     48          -16  33.3 %  25.0 %                5.00 GB
33333333  c        64     48          -16  33.3 %  25.0 %                5.00 GB
44444444  d         0     48   +48          0.0 %  25.0 %      909 MB    5.00 GB  joins
needed disk: 480 MB for data, 369 MB for logs, 60.0 MB in reserve

from      to        parts   bytes
11111111  44444444     16  160 MB
22222222  44444444     16  160 MB
33333333  44444444     16  160 MB

)"));
  const std::string rest = view->text.substr(view->text.find("160 MB\n\n") + 8);
  CAPTURE(rest);
  CHECK(contains(rest, "change owners\nto move: 48 copies, 480 MB, about 4 min\n"));
  CHECK(contains(rest, "fullest node: 1.000 of its fair share now, 1.000 after\n"));
  CHECK(contains(rest, "partitions in too few zones: 0 now, 0 after\n"));
  CHECK(contains(rest,
                 "quorums hold at every step (before, open, cut-over, finished, aborting),\n"
                 "  and any 1 node may fail at each\n"));
  CHECK(rest.ends_with("\nto begin this change: cluster-admin commit 5e12ab0934cd77ef\n"));
  const auto again = plan_view(document(answer_of({plan::Join{newcomer()}}, facts())),
                               {.again = " --node 10.0.0.1:7403"});
  CHECK(again->text.ends_with("commit 5e12ab0934cd77ef --node 10.0.0.1:7403\n"));
}

TEST_CASE("what gets worse by a plan comes first, wherever the plan is shown") {
  const auto json = document(answer_of({plan::Rezone{.node = node_id(2), .zone = "a"}}, facts()));
  const std::string warning = "After this change only 0 zones may fail; now it is 1\n";
  const auto view = plan_view(json, {});
  CHECK(view->is_well);  // the plan may be committed in spite of the warning
  CHECK(view->text.starts_with(warning + "\nplan 5e12ab0934cd77ef"));
  CHECK(staged_view(json, {})->text.starts_with(warning + "staged at node 11111111"));
  CHECK(warnings_of(json, "5e12ab0934cd77ef") == warning);
  for (const char* other : {"", "{}", "[]"}) CHECK(warnings_of(other, "").empty());
  CHECK(warnings_of(json, "0000000000000000").empty());
}

TEST_CASE("the fullest node and the fullest disk are named") {
  auto known = facts();
  for (std::uint64_t i = 1; i <= 3; ++i) known.held_bytes[node_id(i)] = 640'000'000;
  known.free_bytes[node_id(3)] = 1'000'000'000;
  auto answer = answer_of({plan::Join{newcomer()}}, known);
  answer.report.fullest_before = {.node = node_id(2), .load = 1.25};
  const auto text = plan_view(document(answer), {})->text;
  CHECK(contains(text, "fullest node: 1.250 of its fair share now (22222222), 1.000 after\n"));
  CHECK(contains(text,
                 "fullest disk: 39.0 % of its space used now (33333333), 39.0 % after "
                 "(33333333)\n"));
}

TEST_CASE("a plan gives its time as a range, even if no speed has been measured") {
  auto unmeasured = facts();
  unmeasured.bytes_a_second = 0;
  unmeasured.bytes_a_second_most = 8'000'000;
  auto answer = answer_of({plan::Join{newcomer()}}, unmeasured);
  CHECK(contains(plan_view(document(answer), {})->text, "480 MB, in 61 s to 4 min"));
  auto of_earlier_node = Json::parse(document(answer));
  of_earlier_node["plan"].erase("seconds_most");
  CHECK(contains(
      plan_view(of_earlier_node.dump(), {})->text,
      "480 MB; no speed has been measured yet, but streams.bytes_per_second allows no less "
      "than 61 s\n"));
}

TEST_CASE("who lets a node join a cluster of one copy is told that it stays one") {
  topology::Answer answer{.epoch = epoch_of(1, {"a"}, 1, 1, 1), .staged = {plan::Join{newcomer()}}};
  answer.plan = *plan::make_plan(*answer.epoch, answer.staged, {});
  answer.report = plan::report_of(*answer.epoch, *answer.plan, {});
  for (const auto& view : {plan_view(document(answer), {}), staged_view(document(answer), {})}) {
    CHECK(contains(view->text, "\nthe cluster keeps only one copy of each record"));
  }
  const auto three = document(answer_of({plan::Join{newcomer()}}, facts()));
  CHECK_FALSE(contains(plan_view(three, {})->text, "one copy"));
}

TEST_CASE("a plan that is begun at once leaves nothing to be typed") {
  const auto json = document(answer_of({plan::Join{newcomer()}}, facts()));
  CHECK_FALSE(contains(plan_view(json, {.is_begun_now = true})->text, "cluster-admin commit"));
}

TEST_CASE("a plan with problems says them, and that it is refused") {
  auto tight = facts();
  tight.free_bytes[node_id(4)] = 1000;
  tight.unreachable = {node_id(1)};
  const auto view = plan_view(document(answer_of({plan::Join{newcomer()}}, tight)), {});
  REQUIRE(view);
  CHECK_FALSE(view->is_well);
  CHECK(contains(view->text, "problem: node 44444444 needs"));
  CHECK(contains(view->text,
                 "commit refuses this plan because of its problems. To begin it anyway: "
                 "cluster-admin commit 5e12ab0934cd77ef --force\n"));
  // Two of three nodes are down, so some steps of the plan have no quorum. The view shows these
  // steps in a table.
  tight.unreachable = {node_id(1), node_id(2)};
  const auto worse = plan_view(document(answer_of({plan::Join{newcomer()}}, tight)), {});
  CHECK(contains(worse->text, "NOT KEPT"));
  CHECK(contains(worse->text, "no writes"));
}

TEST_CASE("what cannot be committed by force either is not offered") {
  auto answer = answer_of({plan::Join{newcomer()}}, facts());
  answer.report.why_never = "2 of the 3 voters do not answer";
  const auto view = plan_view(document(answer), {});
  CHECK_FALSE(view->is_well);
  CHECK(view->text.ends_with(
      "this plan cannot be committed, not even with --force: 2 of the 3 voters do not answer\n"));
  CHECK_FALSE(contains(view->text, "cluster-admin commit"));
}

TEST_CASE("no data moves: that is said, and the quorums are those of now") {
  const auto view =
      plan_view(document(answer_of({plan::Rezone{.node = node_id(2), .zone = "x"}}, facts())), {});
  CHECK(contains(view->text, "no partition changes owners, so no data moves\n"));
  CHECK(contains(view->text, "quorums hold, and any 1 node may fail\n"));
}

TEST_CASE("a plan that only gives votes says so") {
  const auto epoch = epoch_of(3);
  EpochContents one_left = epoch->contents();
  one_left.voters = {node_id(1)};
  topology::Answer answer{.epoch = std::make_shared<const Epoch>(*Epoch::make(one_left))};
  answer.plan = *plan::make_plan(*answer.epoch, {}, {});
  answer.report = plan::report_of(*answer.epoch, *answer.plan, facts());
  const auto view = plan_view(document(answer), {});
  CHECK(contains(view->text,
                 "with nothing staged: it gives lost voters that came back their votes again\n"));
}

TEST_CASE("beside a change under way: it counts as ended, and what it keeps for later is said") {
  // The weight of a node is raised while another node joins. Partitions that the joining node is
  // receiving cannot be moved again yet.
  auto answer =
      answer_of({plan::Join{{.id = node_id(10), .zone = "b", .address = "127.0.0.1:9"}}}, {}, 9);
  answer.epoch = std::make_shared<const Epoch>(answer.plan->next);
  answer.staged = {plan::Weigh{.node = node_id(2), .weight = 4}};
  auto plan = plan::make_plan(*answer.epoch, answer.staged, {});
  REQUIRE_MESSAGE(plan.has_value(), (plan ? "" : plan.error().message));
  answer.report = plan::report_of(*answer.epoch, *plan, {});
  answer.plan = *std::move(plan);
  answer.changes = {{.change = 2, .stage = Stage::open, .missing = {}}};
  answer.begun = 3;
  const auto json = Json::parse(document(answer));
  CHECK(json["begun"] == 3);
  CHECK(json["plan"]["left_for_later"] == answer.plan->left_for_later);
  const auto view = plan_view(document(answer), {});
  CHECK(contains(view->text, "weight of 22222222 to 4\nchange 2 is in progress (open); this plan"));
  REQUIRE(answer.plan->left_for_later > 1);
  CHECK(contains(view->text, std::to_string(answer.plan->left_for_later) +
                                 " more copies can move only when the changes in progress"));
}

TEST_CASE("nothing staged, no plan of what is staged, and what was dropped") {
  topology::Answer answer{.epoch = epoch_of(3)};
  const auto nothing = plan_view(document(answer), {});
  CHECK(nothing->is_well);
  CHECK(nothing->text.starts_with("nothing is staged at node 11111111\n"));
  answer.staged = {plan::Leave{.node = node_id(2)}};
  answer.why_no_plan = "a change is under way: " + to_hex(node_id(3)) + " fills";
  answer.changes = {{.change = 5, .stage = Stage::open, .missing = {}}};
  answer.dropped = {"leave " + to_hex(node_id(3)) + ": it is no member any more"};
  const auto none = plan_view(document(answer), {});
  CHECK_FALSE(none->is_well);
  CHECK(contains(none->text, "  leave 22222222\n"));
  CHECK(contains(none->text, "no plan: a change is under way: 33333333 fills\n"));
  CHECK(contains(none->text, "no longer staged: leave 33333333: it is no member any more\n"));
  CHECK(contains(none->text, "change 5 is in progress (open)"));
  const auto staged = staged_view(document(answer), {});
  CHECK(staged->text.starts_with("staged at node 11111111, not committed:\n  leave 22222222\n"));
  CHECK(staged->text.ends_with("to see what this would do: cluster-admin plan\n"));
  // The text says whether the node was staged to leave, or is leaving already because of an earlier
  // commit.
  CHECK(staged_view(document(answer), {.removed = to_hex(node_id(2))})->text == staged->text);
  answer.staged.clear();
  CHECK(staged_view(document(answer), {.removed = to_hex(node_id(2))})->text ==
        "nothing was staged: a change in progress already takes node 22222222 out of the cluster, "
        "and continues without it\nto see the progress: cluster-admin transfers\n");
  for (const char* wrong : {"", "{}", "[]"}) {
    CHECK(plan_view(wrong, {}).error().code == ErrorCode::corrupt);
    CHECK(staged_view(wrong, {}).error().code == ErrorCode::corrupt);
  }
}

TEST_CASE("who joined by a change that was aborted is a member without data, and that is said") {
  auto answer = answer_of({plan::Join{newcomer()}}, facts());
  auto status = status_of();
  auto view = std::make_shared<RingView>(*status.view);
  status.view = view;
  const auto text_of = [&status](const Epoch& epoch) {
    std::const_pointer_cast<RingView>(status.view)->epoch = std::make_shared<const Epoch>(epoch);
    return without_data_text(admin::ring_document(status, std::nullopt), " --node a:1");
  };
  const auto& open = answer.plan->next;
  CHECK(text_of(open).empty());
  auto contents = transition::following(open);
  REQUIRE(transition::take_step(contents, open.changes()[0].id, transition::Step::abort));
  const auto aborting = *Epoch::make(contents);
  const std::string line =
      "\nnode 44444444 stays a member without data. To take it out of the cluster: cluster-admin "
      "leave 44444444 --node a:1";
  CHECK(text_of(aborting) == line);
  contents = transition::following(aborting);
  REQUIRE(transition::take_step(contents, open.changes()[0].id, transition::Step::end_abort));
  const auto aborted = *Epoch::make(contents);
  CHECK(text_of(aborted) == line);
  CHECK(without_data_text("{}", "").empty());
  // The aborted change left a new member without data. A plan with nothing staged would give data
  // to it.
  answer.epoch = std::make_shared<const Epoch>(aborted);
  answer.staged.clear();
  answer.plan = *plan::make_plan(aborted, {}, {});
  answer.report = plan::report_of(aborted, *answer.plan, {});
  CHECK(contains(plan_view(document(answer), {})->text,
                 "node 44444444 is a member without data. To take it out of the cluster instead: "
                 "cluster-admin leave 44444444\n"));
}

TEST_CASE("many pairs of nodes are shortened") {
  std::vector<plan::StagedChange> joins;
  for (std::uint64_t i = 4; i <= 9; ++i) {
    auto member = newcomer();
    member.id = node_id(i);
    member.address = "127.0.0.1:" + std::to_string(7002 + 10 * i);
    joins.emplace_back(plan::Join{std::move(member)});
  }
  const auto answer = answer_of(std::move(joins), facts());
  REQUIRE(answer.report.pairs.size() > 16);
  const auto pairs = std::to_string(answer.report.pairs.size() - 16);
  CHECK(contains(plan_view(document(answer), {})->text,
                 "and " + pairs + " more pairs. To see all: cluster-admin plan --all\n"));
  CHECK_FALSE(contains(plan_view(document(answer), {.with_all = true})->text, "more pair"));
}

TEST_CASE("a new node that is staged is named by its id or its address") {
  topology::Answer answer{.epoch = epoch_of(3)};
  auto other = newcomer();
  other.id = node_id(5);
  other.address = "127.0.0.1:7999";
  answer.staged = {plan::Join{.member = newcomer()}, plan::Replace{.node = node_id(2), .by = other},
                   plan::Leave{.node = node_id(3)}};
  const auto staged = document(answer);
  CHECK(staged_newcomer(staged, "127.0.0.1:7999") == to_hex(node_id(5)));
  CHECK(staged_newcomer(staged, newcomer().address) == to_hex(newcomer().id));
  CHECK(staged_newcomer(staged, to_hex(node_id(5)).substr(0, 4)) == to_hex(node_id(5)));
  for (const char* none : {"", "33333333", "127.0.0.1:1"})
    CHECK(staged_newcomer(staged, none).empty());
  for (const char* wrong : {"", "{}", "[]"}) CHECK(staged_newcomer(wrong, "x").empty());
}

TEST_CASE("whole ids are cut, other digits are not") {
  CHECK(with_short_ids("node " + to_hex(node_id(1)) + ", x") == "node 11111111, x");
  CHECK(with_short_ids(to_hex(node_id(1))) == "11111111");
  CHECK(with_short_ids("0123456789abcdef") == "0123456789abcdef");
  CHECK(with_short_ids(std::string(40, 'a')) == std::string(40, 'a'));
}

TEST_CASE("what goes with a dead node is spelled out") {
  auto status = status_of();
  see(status, 3, wire::Liveness::dead);
  const auto text_of = [&status] {
    const auto seen =
        admin::status_document(status, admin::judge(admin::facts_of(status)), WallTime{});
    const auto text =
        removal_text(seen, admin::ring_document(status, std::nullopt), to_hex(node_id(3)));
    REQUIRE(text);
    return *text;
  };
  CHECK(text_of() ==
        R"(Remove node 33333333 (zone c) only if it is dead for good. The cluster then gives up:
  - the node's copies of 64 partitions; other nodes get new copies from the owners that are left
  - the hints that the node keeps for others
No acknowledged write is lost, because a live owner holds each of them.
Never start the node again with its data directory: the others would refuse it.
If the node may come back, wait for it instead.
)");
  // W was 1 earlier, so an old write may have only one copy.
  auto view = std::make_shared<RingView>(*status.view);
  EpochContents raised = view->epoch->contents();
  REQUIRE(raised.buckets[0].w == 2);
  raised.buckets[0].r = 3;
  raised.buckets[0].least_w = 1;
  view->epoch = std::make_shared<const Epoch>(*Epoch::make(raised));
  const auto as_it_is = std::exchange(status.view, view);
  CHECK(contains(text_of(), "(bucket default, w=1). They are LOST."));
  status.view = as_it_is;
  // A copy that is being refilled may lack the same writes.
  refill(status, 2, mark_partitions(std::vector{PartitionId{5}}, 64));
  CHECK(contains(text_of(), "acknowledged writes, in up to 1 partition: "));
  see(status, 2, wire::Liveness::dead);
  CHECK(contains(text_of(), "acknowledged writes, in up to 64 partitions"));
  CHECK(contains(text_of(), "(bucket default, w=2). They are LOST."));
  CHECK(removal_text("{}", "{}", "x").error().code == ErrorCode::corrupt);
}
