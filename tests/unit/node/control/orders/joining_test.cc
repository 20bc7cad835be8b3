// Tests of members that join, leave and are removed, on a simulated network.

#include <doctest/doctest.h>

#include "tests/unit/node/control/ring_world.h"

using namespace coterie;

namespace {

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

std::uint64_t epoch_of(const RingWorld::Node& node) {
  const auto& view = node.control().view();
  return view == nullptr ? 0 : view->epoch->number().number;
}

}  // namespace

TEST_CASE("a node that waits is asked, joined, told and given its share") {
  RingWorld ring;
  auto& fresh = ring.add(4);
  fresh.start();
  ring.run_for(std::chrono::seconds(1));
  CHECK(has(fresh.blocker(), "run `cluster-admin join " + ring.door_of(fresh).text()));
  const auto staged = ring.stage(ring.at(2), topology::JoinAt{.gossip = ring.door_of(fresh)});
  REQUIRE(staged);
  REQUIRE(staged->plan);
  CHECK(staged->report.problems.empty());
  CHECK(epoch_of(fresh) == 0);
  const auto done = ring.order(ring.at(2), topology::Commit{.hash = staged->plan->hash});
  REQUIRE(done);
  CHECK(done->staged.empty());
  CHECK(done->dropped.empty());
  ring.run_for(std::chrono::seconds(1));
  CHECK(epoch_of(fresh) == 2);
  CHECK(fresh.blocker().empty());
  ring.settle(ring.at(1));
  for (const auto& node : ring.nodes) CHECK(epoch_of(*node) == 4);
  const auto& epoch = *fresh.control().view()->epoch;
  CHECK(epoch.partitions_of(fresh.identity.node).size() == 12);
  CHECK(has(ring.stage(ring.at(1), topology::JoinAt{.gossip = ring.door_of(fresh)}).error().message,
            "is a member of this cluster already"));
  // The restarted node finds the other members by the epoch on its disk. No seed is needed.
  fresh.crash();
  fresh.start();
  ring.run_for(std::chrono::seconds(1));
  CHECK(fresh.control().gossip().members().size() == 4);
}

TEST_CASE("of two operators who commit at once one is refused, and there is one epoch") {
  RingWorld ring(4);
  std::vector<std::uint64_t> hashes;
  for (const std::size_t i : {1U, 2U}) {
    const auto staged = ring.stage(
        ring.at(i), plan::StagedChange(plan::Weigh{.node = node_id(i),
                                                   .weight = static_cast<std::uint32_t>(i + 4)}));
    REQUIRE(staged->plan);
    hashes.push_back(staged->plan->hash);
  }
  std::vector<Result<topology::Answer>> said;
  for (const std::size_t i : {1U, 2U}) {
    ring.at(i).control().order(topology::Commit{.hash = hashes[i - 1]},
                               [&said](auto answer) { said.push_back(std::move(answer)); });
  }
  ring.run_for(std::chrono::seconds(15));
  REQUIRE(said.size() == 2);
  CHECK(said[0].has_value() != said[1].has_value());
  const auto& refused = said[0] ? said[1] : said[0];
  CHECK(refused.error().code == ErrorCode::refused);
  for (const auto& node : ring.nodes) CHECK(epoch_of(*node) == 2);
}

TEST_CASE("who leaves is a member until it has handed over, and then says that it is none") {
  RingWorld ring(4);
  const auto leaver = node_id(2);
  const auto open = ring.commit(ring.at(1), plan::StagedChange(plan::Leave{.node = leaver}));
  CHECK(open->is_leaving(leaver));
  ring.settle(ring.at(1));
  CHECK(ring.at(1).control().view()->epoch->member(leaver) == nullptr);
  CHECK(epoch_of(ring.at(2)) == epoch_of(ring.at(1)));
  CHECK(has(ring.at(2).blocker(), "its data can be deleted"));
  const auto answer = ring.order(ring.at(2), topology::Look{});
  CHECK(answer.error().code == ErrorCode::unavailable);
  const auto back = ring.stage(ring.at(1), topology::JoinAt{.gossip = ring.door_of(ring.at(2))});
  CHECK(has(back.error().message, "was a member of this cluster and was removed"));
  // The node that has left is still listed as long as it runs.
  CHECK(ring.at(1).control().view()->peer(leaver) != nullptr);
  ring.at(2).crash();
  ring.run_for(std::chrono::seconds(10));
  CHECK(ring.at(1).control().view()->peer(leaver) == nullptr);
}

TEST_CASE("a node is removed for dead only while it does not answer, and learns of it when back") {
  RingWorld ring(4);
  const plan::StagedChange remove = plan::Remove{.node = node_id(3)};
  CHECK(has(ring.stage(ring.at(1), remove).error().message, "it is not dead"));
  ring.at(3).crash();
  const auto staged = ring.stage(ring.at(1), remove);
  REQUIRE(staged);
  ring.at(3).start();
  ring.run_for(std::chrono::seconds(2));
  const auto late =
      ring.order(ring.at(1), topology::Commit{.hash = staged->plan->hash, .is_forced = true});
  CHECK(has(late.error().message, "it is not dead"));
  ring.at(3).crash();
  ring.run_for(std::chrono::seconds(5));
  REQUIRE(ring.order(ring.at(1), topology::Commit{.hash = staged->plan->hash}));
  ring.settle(ring.at(1));
  CHECK(ring.at(1).control().view()->epoch->member(node_id(3)) == nullptr);
  ring.at(3).start();
  ring.run_for(std::chrono::seconds(3));
  CHECK(epoch_of(ring.at(3)) == epoch_of(ring.at(1)));
  CHECK(has(ring.at(3).blocker(), "left the cluster or was removed"));
}

TEST_CASE("a node that was away hears what was decided meanwhile before it serves") {
  RingWorld ring(4);
  for (std::size_t turn = 0; turn < 20; ++turn) {
    ring.at(3).crash();
    const auto name = "b" + std::to_string(turn);
    REQUIRE(
        ring.order(ring.at(1), topology::CreateBucket{.bucket = {.name = name, .r = 2, .w = 2}}));
    ring.at(3).start();
    while (!ring.at(3).control().is_compared()) ring.run_for(std::chrono::microseconds(100));
    CHECK(epoch_of(ring.at(3)) == epoch_of(ring.at(1)));
    ring.run_for(std::chrono::seconds(2));
  }
}

TEST_CASE("who is being removed as dead does not serve, and may once the change is aborted") {
  RingWorld ring(4);
  const auto gone = node_id(3);
  ring.at(3).crash();
  ring.run_for(std::chrono::seconds(5));
  const auto open = ring.commit(ring.at(1), plan::StagedChange(plan::Remove{.node = gone}));
  ring.at(3).start();
  ring.run_for(std::chrono::seconds(3));
  REQUIRE(ring.at(1).control().view()->epoch->changes().front().stage == Stage::open);
  CHECK(epoch_of(ring.at(3)) == epoch_of(ring.at(1)));
  CHECK_FALSE(ring.at(3).control().is_member());
  CHECK(has(ring.at(3).blocker(), "is being removed as dead"));
  const auto seen = [&ring, gone] { return ring.at(1).control().view()->peer(gone)->liveness; };
  CHECK(seen() == wire::Liveness::dead);
  auto hello = ring.at(3).control().hello();
  hello.role = wire::Role::peer;
  CHECK(has(ring.at(1).control().admits(hello).error().message, "is being removed as dead"));
  REQUIRE(ring.order(ring.at(1), topology::Abort{.change = open->changes().front().id}));
  ring.settle(ring.at(1));
  CHECK(ring.at(3).control().is_member());
  CHECK(ring.at(3).blocker().empty());
  CHECK(seen() == wire::Liveness::alive);
}

TEST_CASE("who remembers that it is removed for dead asks the others whether it still is") {
  RingWorld ring(4);
  ring.at(3).crash();
  ring.run_for(std::chrono::seconds(5));
  const auto open = ring.commit(ring.at(1), plan::StagedChange(plan::Remove{.node = node_id(3)}));
  ring.at(3).start();
  ring.run_for(std::chrono::seconds(3));
  REQUIRE_FALSE(ring.at(3).control().is_member());
  ring.at(3).crash();
  SUBCASE("the change has been aborted") {
    REQUIRE(ring.order(ring.at(1), topology::Abort{.change = open->changes().front().id}));
    ring.settle(ring.at(1));
    ring.at(3).start();
    while (!ring.at(3).control().is_compared()) ring.run_for(std::chrono::microseconds(100));
    CHECK(ring.at(3).control().is_member());
  }
  SUBCASE("nobody else is left: it goes on alone when it is told to") {
    for (const std::size_t lost : {1U, 2U, 4U}) ring.at(lost).crash();
    ring.at(3).start();
    ring.run_for(std::chrono::seconds(3));
    CHECK_FALSE(ring.at(3).control().is_member());
    const auto forced = ring.order(
        ring.at(3),
        topology::ForceLineage{.lost = {node_id(1), node_id(2), node_id(4)}, .is_confirmed = true});
    CHECK_MESSAGE(forced, (forced ? "" : forced.error().message));
    CHECK(ring.at(3).control().is_member());
  }
}

TEST_CASE("a change under way goes on without a node that is removed for dead") {
  RingWorld ring(5);
  ring.commit(ring.at(1), plan::StagedChange(plan::Leave{.node = node_id(5)}));
  const auto remove = [&ring] {
    return ring.stage(ring.at(1), plan::StagedChange(plan::Remove{.node = node_id(2)}));
  };
  CHECK(has(remove().error().message, "answers, so it is not dead"));
  REQUIRE(ring.at(1).control().view()->epoch->changes().size() == 1);
  CHECK(ring.at(1).control().view()->epoch->changes()[0].removed.empty());
  ring.at(2).crash();
  ring.run_for(std::chrono::seconds(1));
  const auto removed = remove();
  REQUIRE_MESSAGE(removed, (removed ? "" : removed.error().message));
  CHECK(removed->epoch->changes()[0].removed == std::vector{node_id(2)});
  CHECK(std::ranges::count(removed->epoch->voters(), node_id(2)) == 0);
  CHECK(removed->staged.size() == 1);
  CHECK(has(removed->why_no_plan, "waits for change 2, which moves"));
  const auto early = ring.order(ring.at(1), topology::Commit{.hash = 1});
  CHECK(has(early.error().message, "waits for change 2"));
}

TEST_CASE("a node that dies while it leaves is removed by the change that it leaves by") {
  RingWorld ring(5);
  ring.commit(ring.at(1), plan::StagedChange(plan::Leave{.node = node_id(5)}));
  ring.at(5).crash();
  ring.run_for(std::chrono::seconds(1));
  for (const char* time : {"first", "again"}) {
    CAPTURE(time);
    const auto removed =
        ring.stage(ring.at(1), plan::StagedChange(plan::Remove{.node = node_id(5)}));
    REQUIRE_MESSAGE(removed, (removed ? "" : removed.error().message));
    CHECK(removed->staged.empty());
    CHECK(removed->epoch->changes()[0].removed == std::vector{node_id(5)});
  }
  ring.settle(ring.at(1));
  CHECK(ring.at(1).control().view()->epoch->member(node_id(5)) == nullptr);
}

TEST_CASE("what waits for the dead goes on, and it is said what else a removal did") {
  RingWorld ring(3);
  REQUIRE(ring.order(ring.at(1), topology::SetBucket{.name = "default", .settings = {.r = 3}}));
  ring.run_for(std::chrono::seconds(1));
  REQUIRE(ring.order(ring.at(1), topology::FenceBuckets{}));
  auto& spare = ring.add(7);
  spare.start();
  ring.at(2).crash();
  ring.run_for(std::chrono::seconds(2));
  const plan::StagedChange remove = plan::Remove{.node = node_id(2)};
  const auto is_waited_for = [&ring] {
    return ring.at(1).control().view()->epoch->changes()[0].removed.empty();
  };
  SUBCASE("of too few members it cannot be taken out") {
    const auto why = ring.stage(ring.at(1), remove).error().message;
    CHECK(has(why, "changes under way continue without node " + to_hex(node_id(2))));
    CHECK(has(why, "only 2 members would be left"));
    CHECK_FALSE(is_waited_for());
    CHECK_FALSE(has(ring.stage(ring.at(1), remove).error().message, "continue without"));
  }
  SUBCASE("a replacement of it stays staged") {
    const auto replaced = ring.stage(
        ring.at(1),
        topology::ReplaceBy{.node = node_id(2), .by = ring.door_of(spare), .is_dead = true});
    REQUIRE_MESSAGE(replaced, (replaced ? "" : replaced.error().message));
    CHECK(has(replaced->why_no_plan, "may itself wait for the dead node"));
    const auto removed = ring.stage(ring.at(1), remove);
    REQUIRE_MESSAGE(removed, (removed ? "" : removed.error().message));
    CHECK(removed->staged == replaced->staged);
    CHECK(has(removed->why_no_plan, "run `plan` again after it has ended"));
    CHECK_FALSE(is_waited_for());
  }
}

TEST_CASE("two operators' changes run side by side, each to its own end") {
  RingWorld ring(6);
  const auto first =
      ring.commit(ring.at(1), plan::StagedChange(plan::Weigh{.node = node_id(2), .weight = 2}));
  const auto id = first->changes().front().id;
  ring.run_for(std::chrono::seconds(1));
  auto& newcomer = ring.add(7);
  newcomer.start();
  ring.run_for(std::chrono::seconds(1));
  const auto staged = ring.stage(ring.at(3), topology::JoinAt{.gossip = ring.door_of(newcomer)});
  REQUIRE_MESSAGE(staged, (staged ? "" : staged.error().message));
  REQUIRE_MESSAGE(staged->plan, staged->why_no_plan);
  const auto both = ring.order(ring.at(3), topology::Commit{.hash = staged->plan->hash});
  REQUIRE_MESSAGE(both, (both ? "" : both.error().message));
  REQUIRE(both->begun);
  REQUIRE(both->changes.size() == 2);
  CHECK(both->changes.front().change == id);
  CHECK(both->changes.back().change == *both->begun);
  // Two changes are under way. An order to pause or abort one must not affect the other.
  ring.run_for(std::chrono::seconds(1));
  REQUIRE(ring.order(ring.at(5), topology::Pause{.change = id}));
  ring.do_evidence();
  ring.run_for(std::chrono::seconds(3));
  const auto& now = ring.at(1).control();
  REQUIRE(now.changes().size() == 2);
  CHECK(now.changes().front().stage == Stage::open);
  CHECK(now.changes().back().stage == Stage::cut_over);
  const auto aborting = ring.order(ring.at(4), topology::Abort{.change = id});
  REQUIRE_MESSAGE(aborting, (aborting ? "" : aborting.error().message));
  CHECK(has(ring.order(ring.at(4), topology::Abort{.change = *both->begun}).error().message,
            "cannot be aborted any more"));
  ring.settle(ring.at(1));
  const auto& end = *now.view()->epoch;
  CHECK(!end.partitions_of(newcomer.identity.node).empty());
  const auto owned = first->partitions_of(node_id(2)).size();
  CHECK(end.partitions_of(node_id(2)).size() <= owned);
  CHECK(end.member(node_id(2))->weight == 2);
}

TEST_CASE("a wiped node at its old address is told to replace what it was, and does") {
  RingWorld ring(4);
  ring.at(4).crash();
  const auto gone = ring.at(4).identity.node;
  auto& wiped = ring.add_at(ring.at(4).index, 9);
  wiped.config.cluster.initial_members = {ring.door_of(ring.at(1)), ring.door_of(wiped)};
  wiped.start();
  ring.run_for(std::chrono::seconds(3));
  CHECK(has(wiped.blocker(), "cluster-admin replace " + to_hex(gone)));
  CHECK(epoch_of(wiped) == 0);
  const auto join = ring.stage(ring.at(1), topology::JoinAt{.gossip = ring.door_of(wiped)});
  CHECK(has(join.error().message, "replace " + to_hex(gone)));
  const auto open = ring.commit(
      ring.at(1), topology::ReplaceBy{.node = gone, .by = ring.door_of(wiped), .is_dead = false});
  CHECK(open->changes().front().removed == std::vector{gone});
  ring.settle(ring.at(1));
  CHECK(epoch_of(wiped) == epoch_of(ring.at(1)));
  CHECK(wiped.control().view()->epoch->member(gone) == nullptr);
  CHECK(!wiped.control().view()->epoch->partitions_of(wiped.identity.node).empty());
}

TEST_CASE("an abort lets everybody stay; after the cut-over it is refused, and says why") {
  RingWorld ring(4);
  const plan::StagedChange leave = plan::Leave{.node = node_id(2)};
  auto open = ring.commit(ring.at(1), leave);
  const auto id = open->changes().front().id;
  ring.run_for(std::chrono::seconds(1));
  const auto paused = ring.order(ring.at(3), topology::Pause{.change = id});
  REQUIRE(paused);
  CHECK(paused->epoch->changes().front().is_paused);
  CHECK(has(ring.order(ring.at(3), topology::Pause{.change = id}).error().message, "already"));
  REQUIRE(ring.order(ring.at(1), topology::Abort{.change = id}));
  ring.settle(ring.at(1));
  CHECK(ring.at(1).control().view()->epoch->member(node_id(2)) != nullptr);
  CHECK(ring.order(ring.at(1), topology::Abort{.change = id}).error().code == ErrorCode::not_found);
  open = ring.commit(ring.at(1), leave);
  const auto second = open->changes().front().id;
  ring.run_for(std::chrono::seconds(1));
  ring.do_evidence();
  ring.run_for(std::chrono::seconds(3));
  REQUIRE(ring.at(1).control().changes().front().stage == Stage::cut_over);
  CHECK(has(ring.order(ring.at(1), topology::Abort{.change = second}).error().message,
            "cannot be aborted any more"));
  CHECK(has(ring.order(ring.at(1), topology::Pause{.change = second}).error().message,
            "cannot be paused any more"));
  const topology::Pause resume{.change = second, .is_paused = false};
  CHECK(has(ring.order(ring.at(1), resume).error().message, "cannot be resumed"));
}

TEST_CASE("buckets come and are raised, whatever else is decided at the time") {
  RingWorld ring(4);
  REQUIRE(ring.commit(ring.at(1), plan::StagedChange(plan::Leave{.node = node_id(2)})));
  ring.run_for(std::chrono::seconds(1));
  ring.do_evidence();
  Bucket bucket{.name = "fresh"};
  bucket.r = bucket.w = 2;
  const auto created = ring.order(ring.at(3), topology::CreateBucket{.bucket = bucket});
  REQUIRE_MESSAGE(created, (created ? "" : created.error().message));
  CHECK(created->epoch->bucket("fresh")->id == BucketId{2});
  CHECK(ring.order(ring.at(3), topology::CreateBucket{.bucket = bucket}).error().code ==
        ErrorCode::refused);
  ring.settle(ring.at(3));
  const auto set =
      ring.order(ring.at(1), topology::SetBucket{.name = "fresh", .settings = {.w = 3}});
  REQUIRE(set);
  CHECK(set->epoch->bucket("fresh")->w == 3);
  CHECK(ring.order(ring.at(1), topology::SetBucket{.name = "none", .settings = {.w = 3}})
            .error()
            .code == ErrorCode::unknown_bucket);
}

TEST_CASE("after a fence W goes below what met a lower R") {
  RingWorld ring(4);
  const auto set = [&ring](BucketSettings to) {
    return ring.order(ring.at(1), topology::SetBucket{.name = "default", .settings = to});
  };
  REQUIRE(set({.r = 3}));
  CHECK(has(set({.w = 1}).error().message, "bucket fence"));
  ring.run_for(std::chrono::seconds(1));
  const auto fenced = ring.order(ring.at(2), topology::FenceBuckets{});
  REQUIRE_MESSAGE(fenced, (fenced ? "" : fenced.error().message));
  CHECK(fenced->changes.front().partitions == 16);
  ring.run_for(std::chrono::seconds(1));
  ring.settle(ring.at(1));
  const auto lowered = set({.w = 1});
  REQUIRE_MESSAGE(lowered, (lowered ? "" : lowered.error().message));
  CHECK(ring.at(1).control().view()->epoch->bucket("default")->w == 1);
}

TEST_CASE("with most voters gone for good an operator goes on without them") {
  RingWorld ring(4);
  const std::vector<NodeId> lost = {node_id(1), node_id(2)};
  const auto epoch = ring.at(4).control().view()->epoch;
  REQUIRE(std::ranges::count(epoch->voters(), lost[0]) +
              std::ranges::count(epoch->voters(), lost[1]) ==
          2);
  const auto force = [&](bool is_confirmed) {
    return ring.order(ring.at(4),
                      topology::ForceLineage{.lost = lost, .is_confirmed = is_confirmed});
  };
  CHECK(has(force(false).error().message, "nothing was done yet"));
  CHECK(has(force(true).error().message, "answers, so it is not lost"));
  ring.at(1).crash();
  ring.at(2).crash();
  ring.run_for(std::chrono::seconds(5));
  const auto frozen =
      ring.order(ring.at(4), topology::CreateBucket{.bucket = {.name = "b", .r = 2, .w = 2}});
  CHECK(has(frozen.error().message, "voters do not answer"));
  REQUIRE(force(true));
  ring.run_for(std::chrono::seconds(3));
  CHECK(ring.at(3).control().view()->epoch->number().lineage == 2);
  const auto after =
      ring.order(ring.at(3), topology::CreateBucket{.bucket = {.name = "b", .r = 2, .w = 2}});
  REQUIRE_MESSAGE(after, (after ? "" : after.error().message));
  CHECK(after->epoch->number().lineage == 2);
}

TEST_CASE("the dead get no votes by a plan, and those who come back do") {
  RingWorld ring(5);
  std::vector<NodeId> lost;
  for (std::size_t i = 1; i <= 3; ++i) {
    ring.at(i).crash();
    lost.push_back(node_id(i));
  }
  ring.run_for(std::chrono::seconds(5));
  REQUIRE(ring.order(ring.at(5), topology::ForceLineage{.lost = lost, .is_confirmed = true}));
  ring.run_for(std::chrono::seconds(3));
  const auto commit = [&ring](const plan::Plan& plan) {
    return ring.order(ring.at(5), topology::Commit{.hash = plan.hash, .is_forced = true});
  };
  const auto now = ring.at(5).control().view()->epoch;
  CHECK_FALSE(ring.order(ring.at(5), topology::Look{})->plan.has_value());
  CHECK(has(commit(*plan::make_plan(*now, {}, {})).error().message, "nothing is staged"));

  const auto weighed = ring.stage(ring.at(5), plan::Weigh{.node = node_id(4), .weight = 2});
  REQUIRE(weighed);
  REQUIRE(weighed->plan);
  CHECK(has(weighed->report.why_never, "after this change, 3 of the 5 voters do not answer"));
  CHECK(has(commit(*weighed->plan).error().message, "stage `remove` or `replace --dead`"));
  REQUIRE(ring.order(ring.at(5), topology::Clear{}));

  REQUIRE(ring.stage(ring.at(5), plan::Remove{.node = node_id(1)}));
  const auto removed = ring.stage(ring.at(5), plan::Remove{.node = node_id(2)});
  CHECK(removed->report.why_never.empty());
  REQUIRE(ring.order(ring.at(5), topology::Clear{}));

  for (std::size_t i = 1; i <= 3; ++i) ring.at(i).start();
  ring.run_for(std::chrono::seconds(5));
  const auto back = ring.order(ring.at(5), topology::Look{});
  REQUIRE(back->plan);
  const auto done = commit(*back->plan);
  REQUIRE_MESSAGE(done, (done ? "" : done.error().message));
  CHECK(done->epoch->voters().size() == 5);
}

TEST_CASE("a lineage is not forced from an epoch that others have gone past") {
  RingWorld ring(5);
  ring.at(4).crash();
  REQUIRE(ring.order(ring.at(5), topology::CreateBucket{.bucket = {.name = "b", .r = 2, .w = 2}}));
  ring.run_for(std::chrono::seconds(1));
  std::vector<NodeId> lost;
  for (std::size_t i = 1; i <= 3; ++i) {
    ring.at(i).crash();
    lost.push_back(node_id(i));
  }
  ring.at(4).start();
  const auto forced =
      ring.order(ring.at(4), topology::ForceLineage{.lost = lost, .is_confirmed = true});
  REQUIRE_FALSE(forced);
  CHECK(has(forced.error().message, "knows a later epoch than this node"));
  CHECK(epoch_of(ring.at(5)) == 2);
}

TEST_CASE("a voter that answers is not named among those who do not") {
  RingWorld ring(5);
  for (std::size_t i = 1; i <= 3; ++i) ring.at(i).crash();
  // Node 5 answers so late that the round has failed already, because three other voters are down.
  auto& link = ring.world.link(ring.at(5).index, ring.at(4).index);
  link.delay_least = link.delay_most = std::chrono::milliseconds(50);
  ring.run_for(std::chrono::seconds(5));
  const auto frozen =
      ring.order(ring.at(4), topology::CreateBucket{.bucket = {.name = "b", .r = 2, .w = 2}});
  REQUIRE_FALSE(frozen);
  CHECK(has(frozen.error().message, "3 of the 5 voters do not answer"));
}

TEST_CASE("a stranger, and a node that is not there, are refused with what to look at") {
  RingWorld ring;
  const Address nowhere{.host = "10.9.9.9", .port = 7402};
  const auto silent = ring.stage(ring.at(1), topology::JoinAt{.gossip = nowhere});
  CHECK(silent.error().code == ErrorCode::unavailable);
  CHECK(has(silent.error().message, "this node can reach it"));
  auto& other = ring.add(8);
  other.config.cluster.name = "other";
  other.start();
  const auto named = ring.stage(ring.at(1), topology::JoinAt{.gossip = ring.door_of(other)});
  CHECK(has(named.error().message, "cluster.name"));
}
