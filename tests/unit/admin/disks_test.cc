#include <doctest/doctest.h>

#include "node/ports/admin/api/changes_admin.h"
#include "node/ports/admin/health/facts.h"
#include "node/ports/admin/health/readiness.h"
#include "tests/unit/admin/samples.h"

namespace coterie::disks_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;

namespace {

void announce(NodeStatus& status, std::uint64_t number, const DiskTrouble& disks) {
  auto view = std::make_shared<RingView>(*status.view);
  view->peers.at(number - 1).meta.disks = disks;
  status.view = std::move(view);
}

}  // namespace

TEST_CASE("the copies on a disk that has failed, hangs or is full count in no quorum of writes") {
  const std::vector<std::pair<DiskTrouble, std::string>> cases = {
      {{.failed = 2}, "disk_failed"}, {{.hung = 2}, "disk_hangs"}, {{.full = 2}, "disk_full"}};
  for (const auto& each : cases) {
    CAPTURE(each.second);
    NodeStatus status = status_of();
    announce(status, 3, each.first);
    const Verdict verdict = judge(facts_of(status));
    REQUIRE(verdict.problems.size() == 1);
    CHECK(verdict.problems[0].code == each.second);
    CHECK(verdict.level == Level::degraded);
    CHECK(verdict.availability.nodes_may_fail == 0);
    CHECK(verdict.availability.short_of_copies == 32);
    CHECK(why_needed(status, node_id(2)).contains("32 of 64 partitions"));
    CHECK(why_needed(status, node_id(3)).empty());
    CHECK_FALSE(why_unready(status));
    status.node = node_id(3);
    CHECK(why_unready(status).value_or("").contains("disk"));
  }
}

TEST_CASE("stuck shards are named at each node, and do not count as overloaded") {
  NodeStatus status = status_of();
  announce(status, 3, {.hung = 3, .stuck = 3});
  Verdict verdict = judge(facts_of(status));
  REQUIRE(verdict.problems.size() == 2);
  CHECK(verdict.problems[1].code == "shard_stuck");
  CHECK(verdict.problems[1].text.contains("shards 0, 1 are stuck"));
  status.node = node_id(3);
  status.shards.clear();
  status.shards_total = 2;
  CHECK(judge(facts_of(status)).problems.size() == 2);
}

TEST_CASE("two bad disks take the quorum only from the partitions that lie on both") {
  NodeStatus status = status_of();
  announce(status, 3, {.failed = 2});
  announce(status, 2, {.hung = 1});
  CHECK(judge(facts_of(status)).availability.without_quorum == 0);
  announce(status, 2, {.hung = 3});
  const Verdict verdict = judge(facts_of(status));
  CHECK(verdict.availability.without_quorum == 32);
  CHECK(verdict.text.contains("their reads and writes are refused"));
}

TEST_CASE("if most disks are full, their nodes stay ready and are needed for reads") {
  NodeStatus status = status_of();
  announce(status, 1, {.full = 3});
  announce(status, 2, {.full = 3});
  const Verdict verdict = judge(facts_of(status));
  CHECK(verdict.level == Level::critical);
  CHECK(verdict.text.contains("their writes are refused"));
  CHECK_FALSE(why_unready(status));
  see(status, 3, wire::Liveness::dead);
  CHECK_FALSE(why_needed(status, node_id(2)).empty());
}

TEST_CASE("if the disks of all live nodes hang, these nodes stay ready for reads") {
  NodeStatus status = status_of();
  announce(status, 1, {.hung = 3});
  announce(status, 2, {.hung = 3});
  CHECK(why_unready(status).value_or("").contains("hangs"));
  announce(status, 3, {.hung = 3});
  CHECK_FALSE(why_unready(status));
  announce(status, 3, {});
  see(status, 3, wire::Liveness::dead);
  CHECK_FALSE(why_unready(status));
  announce(status, 1, {.failed = 1, .hung = 2});
  CHECK(why_unready(status).value_or("").contains("has failed"));
}

TEST_CASE("a node stays ready while unreadable records wait, and just after their repair") {
  NodeStatus status = status_of();
  auto view = std::make_shared<RingView>(*status.view);
  view->peers.at(0).meta.unsure = mark_partitions(std::vector{PartitionId{1}}, 64);
  status.view = std::move(view);
  CHECK(why_unready(status));
  status.shards[1].held.damaged_records = 1;
  for (const std::size_t waiting : {1U, 0U}) {
    status.shards[1].anti_entropy.damaged_waiting = waiting;
    CHECK_FALSE(why_unready(status));
  }
  status.shards[0].unsure_copies = 1;
  CHECK(why_unready(status));
}

TEST_CASE("a site may not fail if the other sites need the copies of a bad disk") {
  NodeStatus status = status_with_sites({"a", "b", "c"});
  announce(status, 4, {.failed = 1});
  CHECK(judge(facts_of(status)).sites.at(0).may_fail);
  announce(status, 7, {.full = 1});
  CHECK_FALSE(judge(facts_of(status)).sites.at(0).may_fail);
}

TEST_CASE("a node that has stopped with a failed disk is not just to be started again") {
  NodeStatus status = status_of();
  announce(status, 3, {.failed = 3});
  see(status, 3, wire::Liveness::left);
  CHECK(judge(facts_of(status)).text.contains("`cluster-admin replace 33333333 "));
}

TEST_CASE("a node with a bad disk gets no advice to wait for an epoch or to check firewalls") {
  NodeStatus status = status_of();
  announce(status, 3, {.failed = 3});
  Facts all = facts_of(status);
  for (MemberFacts& member : all.members) {
    member.epoch = all.epoch->number();
    if (member.node != node_id(3)) continue;
    member.epoch.lineage = 0;
    member.is_epoch_late = true;
  }
  all.broken_links = {{node_id(2), node_id(3), "10.0.0.3:7401", false}};
  const Verdict verdict = judge(all);
  REQUIRE(verdict.problems.size() == 1);
  CHECK(verdict.problems[0].code == "disk_failed");
}

}  // namespace coterie::disks_test
