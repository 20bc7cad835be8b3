#include "node/ports/admin/health/unfinished.h"

#include <doctest/doctest.h>

#include "tests/unit/admin/samples.h"

namespace coterie::unfinished_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;

namespace {

/// Checks that the status has only this problem, and that its text has the advice.
void expect(const NodeStatus& status, const char* code, Level level, const std::string& advice) {
  const Verdict verdict = judge(facts_of(status));
  REQUIRE(verdict.problems.size() == 1);
  CHECK(verdict.problems[0].code == code);
  CHECK(verdict.level == level);
  CHECK_MESSAGE(verdict.text.contains(advice), verdict.text);
}

template <class Edit>
NodeStatus with_epoch(Edit edit) {
  NodeStatus status = status_of();
  auto view = std::make_shared<RingView>(*status.view);
  EpochContents contents = view->epoch->contents();
  edit(contents, *view);
  auto epoch = Epoch::make(std::move(contents));
  REQUIRE_MESSAGE(epoch, (epoch ? "" : epoch.error().message));
  view->epoch = std::make_shared<const Epoch>(*std::move(epoch));
  status.view = std::move(view);
  return status;
}

void add_fourth(EpochContents& contents, RingView& view) {
  contents.members.push_back({.id = node_id(4), .zone = "a", .address = "127.0.0.1:7042"});
  view.peers.push_back(view.peers.back());
  view.peers.back().node = node_id(4);
}

}  // namespace

TEST_CASE("a stalled change says in the status what it waits for") {
  NodeStatus status = status_of();
  status.changes.push_back({.change = 7, .missing = {"a node has not received all data"}});
  CHECK(judge(facts_of(status)).problems.empty());
  status.changes[0].is_stalled = true;
  expect(status, "change_waits", Level::ok, "change 7 of the ring waits because a node has not");
  auto& stream = status.shards[0].streams.streams.emplace_back();
  stream.change = 7;
  stream.phase = transfer::StreamStatus::Phase::held;
  stream.why = "its disk is full";
  const Problem held = judge(facts_of(status)).problems.back();
  CHECK(held.code == "stream_held");
  CHECK(held.node == status.node);
  CHECK(held.text.contains(stream.why));
}

TEST_CASE("work that was left at a node shows in its status, with what to do") {
  NodeStatus status = status_of();
  SUBCASE("staged changes") {
    status.open_orders.staged_changes = 2;
    expect(status, "changes_staged", Level::ok, "`cluster-admin plan --node 127.0.0.1:7403`");
  }
  SUBCASE("a rotation of keys") {
    status.open_orders.is_rotating_keys = true;
    expect(status, "key_rotation_unfinished", Level::degraded, "`cluster-admin keys rotate`");
  }
  SUBCASE("an old shard") {
    status.unused_folders = {"/mnt/a/shard-0"};
    expect(status, "shard_unused", Level::ok, "/mnt/a/shard-0; delete");
    status.shards[0].store.state = StoreState::read_only;
    const auto problems = judge(facts_of(status)).problems;
    const auto found = std::ranges::find(problems, std::string("shard_unused"), &Problem::code);
    REQUIRE((found != problems.end()));
    CHECK(found->level == Level::degraded);
  }
  SUBCASE("paused handoff") {
    for (auto& shard : status.shards) shard.handoff.is_paused = true;
    expect(status, "handoff_paused", Level::ok, "`cluster-admin handoff resume`");
  }
  SUBCASE("paused anti-entropy") {
    for (auto& shard : status.shards) shard.anti_entropy.is_paused = true;
    expect(status, "repair_paused", Level::ok, "/v1/repair");
  }
}

TEST_CASE("work that was left in the epoch shows in the status, with what to do") {
  const auto restoring = [](EpochContents& contents, RingView&) {
    contents.buckets.push_back(contents.buckets.back());
    ++contents.buckets.back().id.value;
    contents.buckets.back().name = "restoring ab-0";
  };
  expect(with_epoch(restoring), "restore_unfinished", Level::degraded,
         "`cluster-admin bucket delete \"restoring ab-0\"`");
  expect(with_epoch(add_fourth), "member_without_data", Level::ok, "leave 44444444");
}

}  // namespace coterie::unfinished_test
