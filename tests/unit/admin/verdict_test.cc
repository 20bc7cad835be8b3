#include "node/ports/admin/health/verdict.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "tests/unit/admin/samples.h"

namespace coterie::verdict_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;

namespace {

Facts facts(std::size_t nodes = 3, const std::vector<std::string>& zones = {"a", "b", "c"}) {
  Facts out{.self = node_id(1), .epoch = epoch_of(nodes, zones), .shards_expected = 1};
  for (const auto& member : out.epoch->members()) {
    out.members.push_back({.node = member.id,
                           .zone = member.zone,
                           .state = SeenState::alive,
                           .epoch = out.epoch->number()});
  }
  out.shards.push_back({});
  return out;
}

MemberFacts& member(Facts& all, std::uint64_t number) {
  return *std::ranges::find(all.members, node_id(number), &MemberFacts::node);
}

std::vector<std::string> codes(const Verdict& verdict) {
  std::vector<std::string> out;
  for (const auto& problem : verdict.problems) out.push_back(problem.code);
  return out;
}

bool contains(const std::string& text, const char* part) {
  return text.find(part) != std::string::npos;
}

using Codes = std::vector<std::string>;

}  // namespace

TEST_CASE("a broken link is named with both ends and the port") {
  Facts all = facts();
  all.broken_links = {{node_id(2), node_id(3), "10.0.0.3:7401", true}};
  const auto verdict = judge(all);
  CHECK(verdict.level == Level::degraded);
  CHECK(codes(verdict) == Codes{"link_broken"});
  CHECK(verdict.text.starts_with("node " + short_name(node_id(2)) + " cannot reach node " +
                                 short_name(node_id(3)) +
                                 " on its peer port 10.0.0.3:7401 (no answer)"));
  all.broken_links.push_back({node_id(1), node_id(3), "10.0.0.3:7401", true});
  CHECK(codes(judge(all)) == Codes{"link_broken"});
  CHECK(judge(all).text.starts_with("nodes "));
}

TEST_CASE("nothing is wrong: all is well, and what may fail is said") {
  const auto verdict = judge(facts());
  CHECK(verdict.level == Level::ok);
  CHECK(verdict.problems.empty());
  CHECK(verdict.text == "all is well: any 1 node may fail");
  // A cluster of one node tolerates no failure, so the text does not say how many nodes may fail.
  Facts alone{.self = node_id(1), .epoch = epoch_of(1, {"a"}, 1, 1, 1)};
  alone.members.push_back(
      {.node = node_id(1), .zone = "a", .state = SeenState::alive, .epoch = alone.epoch->number()});
  CHECK(judge(alone).text == "all is well");
}

TEST_CASE(
    "several nodes with the cluster keeps only one copy of each recordthat is said, and what to "
    "do") {
  auto all = facts();
  all.epoch = epoch_of(3, {"a", "b", "c"}, 1, 1, 1);
  const auto verdict = judge(all);
  CHECK(verdict.level == Level::ok);
  CHECK(verdict.text.starts_with("the cluster keeps only one copy of each record"));
  CHECK(contains(verdict.text, "cluster-admin replicas "));
  member(all, 2).state = SeenState::dead;
  CHECK(codes(judge(all)) == Codes{"node_dead"});
}

TEST_CASE("one of three is dead: degraded, and no further node may fail") {
  auto all = facts();
  member(all, 3).state = SeenState::dead;
  const auto verdict = judge(all);
  CHECK(verdict.level == Level::degraded);
  CHECK(codes(verdict) == Codes{"node_dead"});
  CHECK(verdict.text ==
        "node 33333333 (zone c) is dead; all 64 partitions keep their quorum, but no further "
        "node may fail; start coterie-node there again");
}

TEST_CASE("a member that runs and is not heard is not called dead: the reason is said, once") {
  auto all = facts();
  const auto silence = [&all](std::uint64_t number, SeenState state, Silence why) {
    auto& of = member(all, number);
    of.state = state;
    of.door = "127.0.0.1:74" + std::to_string(number) + "2";
    of.silence = why;
  };
  silence(3, SeenState::left, Silence::other_key);
  auto verdict = judge(all);
  CHECK(codes(verdict) == Codes{"gossip_key_differs"});
  CHECK(verdict.text ==
        "127.0.0.1:7432 uses another gossip_key; set the same cluster.gossip_key on all nodes; all "
        "64 partitions keep their quorum, but no further node may fail");
  silence(2, SeenState::unheard, Silence::other_key);
  verdict = judge(all);
  CHECK(codes(verdict) == Codes{"gossip_key_differs", "ring_frozen"});
  CHECK(verdict.level == Level::critical);
  CHECK(verdict.text.starts_with("127.0.0.1:7422 and 127.0.0.1:7432 use another gossip_key; set"));
  silence(2, SeenState::dead, Silence::no_packets);
  CHECK(contains(judge(all).problems[1].text, "127.0.0.1:7422 answers over TCP, but not over UDP"));
  // Once the nodes are alive again, the reasons that were found for their silence no longer count.
  for (const std::uint64_t number : {2U, 3U}) member(all, number).state = SeenState::alive;
  CHECK(judge(all).problems.empty());
}

TEST_CASE("a copy of this node's data directory is its own trouble") {
  auto all = facts();
  all.double_trouble = "a copy was started";
  const auto verdict = judge(all);
  CHECK(codes(verdict) == Codes{"node_id_twice"});
  CHECK(verdict.problems[0].node == node_id(1));
  CHECK(verdict.level == Level::degraded);
}

TEST_CASE("a node is started again where it was, and what it means is said once") {
  auto all = facts();
  for (const std::uint64_t number : {2U, 3U}) {
    member(all, number).state = SeenState::dead;
    member(all, number).door = "10.0.0." + std::to_string(number) + ":7402";
  }
  const auto verdict = judge(all);
  CHECK(verdict.problems[0].text ==
        "node 22222222 (zone b) is dead; no quorum for 64 partitions of 64: their reads and writes "
        "are refused; start coterie-node on 10.0.0.2 again");
  CHECK(verdict.problems[1].text ==
        "node 33333333 (zone c) is dead; start coterie-node on 10.0.0.3 again");
}

TEST_CASE("fewer zones than copies: that no zone may fail is said where zones are used") {
  auto all = facts();
  all.epoch = epoch_of(3, {"a", "b", "b"});
  CHECK(judge(all).text ==
        "all is well: any 1 node may fail, but not a whole zone, because the nodes are in only 2 "
        "zones");
  all.epoch = epoch_of(3, {"a", "a", "a"});
  CHECK(judge(all).text == "all is well: any 1 node may fail");
}

TEST_CASE("a node that left says so, not that its shards are silent") {
  auto all = facts();
  all.self = node_id(9);
  all.shards.clear();
  CHECK(codes(judge(all)) == Codes{"not_a_member"});
  CHECK(contains(judge(all).text, "node 99999999 is not a member"));
  all.blockers = {"this node left the cluster"};
  CHECK(judge(all).text == "this node left the cluster");
}

TEST_CASE("who is being removed for dead is not to be started again") {
  auto all = facts();
  member(all, 3).state = SeenState::dead;
  member(all, 3).is_removed = true;
  const auto verdict = judge(all);
  CHECK(codes(verdict) == Codes{"node_removed"});
  CHECK(contains(verdict.text, "do not start it again"));
}

TEST_CASE("two of three are dead: critical, and both are named") {
  auto all = facts();
  member(all, 2).state = SeenState::dead;
  member(all, 3).state = SeenState::left;
  const auto verdict = judge(all);
  CHECK(verdict.level == Level::critical);
  CHECK(codes(verdict) == Codes{"node_dead", "node_stopped", "ring_frozen"});
  CHECK(contains(verdict.text, "no quorum for 64 partitions of 64"));
  CHECK(contains(verdict.text, "(and 2 more problems)"));
  CHECK(verdict.availability.without_quorum == 64);
  CHECK_FALSE(contains(verdict.problems.back().text, "data is served"));
}

TEST_CASE("most voters are away: the ring is frozen, and what to do is said") {
  auto all = facts(9, {"a", "b", "c"});
  const auto voters = all.epoch->voters();
  REQUIRE(voters.size() > 1);
  const auto most = voters.size() / 2 + 1;
  const auto seen_state_of = [&all](NodeId node) -> SeenState& {
    return std::ranges::find(all.members, node, &MemberFacts::node)->state;
  };
  for (std::size_t i = 0; i + 1 < most; ++i) seen_state_of(voters[i]) = SeenState::dead;
  CHECK(std::ranges::count(codes(judge(all)), "ring_frozen") == 0);
  seen_state_of(voters[most - 1]) = SeenState::suspect;
  CHECK(std::ranges::count(codes(judge(all)), "ring_frozen") == 0);
  seen_state_of(voters[most - 1]) = SeenState::left;
  const auto verdict = judge(all);
  const auto frozen = std::ranges::find(verdict.problems, "ring_frozen", &Problem::code);
  REQUIRE(frozen != verdict.problems.end());
  CHECK(contains(frozen->text, "voters do not answer; start them again"));
  CHECK(contains(frozen->text, ("force-lineage " + short_name(voters[0])).c_str()));
  // The only voter is dead, but every partition has its quorum.
  all = facts();
  EpochContents contents = all.epoch->contents();
  contents.voters = {node_id(1)};
  all.epoch = std::make_shared<const Epoch>(*Epoch::make(contents));
  member(all, 1).state = SeenState::dead;
  CHECK(contains(judge(all).problems.back().text,
                 "do not answer; reads and writes still work; start"));
}

TEST_CASE("a suspect is not counted on, and is not called dead") {
  auto all = facts();
  member(all, 2).state = SeenState::suspect;
  const auto verdict = judge(all);
  CHECK(codes(verdict) == Codes{"node_suspect"});
  CHECK(verdict.level == Level::degraded);
  CHECK(verdict.availability.short_of_copies == 64);
  member(all, 2).state = SeenState::unheard;
  CHECK(codes(judge(all)) == Codes{"node_unheard"});
}

TEST_CASE("many nodes: how many more may fail is part of what a death means") {
  auto all = facts(9);
  member(all, 9).state = SeenState::dead;
  CHECK(judge(all).level == Level::degraded);
  all = facts(6, {"a", "b", "c"});
  all.epoch = epoch_of(6, {"a", "b", "c"}, 3, 3, 5);
  member(all, 6).state = SeenState::dead;
  CHECK(contains(judge(all).text, "1 more node may fail"));
}

TEST_CASE("every node counts the copies that do not vote") {
  auto status = status_of();
  pause_votes(status, 3);
  auto verdict = judge(facts_of(status));
  CHECK(verdict.level == Level::degraded);
  CHECK(codes(verdict) == Codes{"copies_without_votes"});
  CHECK(contains(verdict.text, "64 partitions at 33333333 do not vote"));
  CHECK(verdict.availability.nodes_may_fail == 0);
  CHECK(verdict.availability.zones_may_fail == 0);
  CHECK(verdict.availability.short_of_copies == 64);
  see(status, 2, wire::Liveness::dead);
  verdict = judge(facts_of(status));
  CHECK(verdict.level == Level::critical);
  CHECK(verdict.availability.without_quorum == 64);
  // Buckets that are not linearizable count such a copy, even if they need all owners.
  const std::set all = {node_id(1), node_id(2), node_id(3)};
  CHECK(availability_of(*epoch_of(3, {"a"}, 1, 3), all, status.view.get()).without_quorum == 0);
}

TEST_CASE("copies that are being refilled count to no quorum") {
  auto status = status_of();
  refill(status, 3, mark_partitions(std::vector{PartitionId{1}, PartitionId{7}}, 64));
  status.shards[0].unsure_copies = 2;
  auto verdict = judge(facts_of(status));
  CHECK(verdict.level == Level::degraded);
  CHECK(codes(verdict) == Codes{"copies_refilling"});
  CHECK(verdict.text ==
        "copies of 2 partitions at 33333333 do not count yet, because the node is starting, or "
        "must still fetch missing or unreadable records from other nodes; all 64 partitions keep "
        "their quorum, but no further node may fail; do not stop or remove another node until this "
        "has ended");
  CHECK(verdict.availability.refilling == 2);
  CHECK(verdict.availability.short_of_copies == 2);
  CHECK(verdict.availability.full == 62);
  CHECK(verdict.availability.thin.lacking.front().node == node_id(3));
  see(status, 2, wire::Liveness::dead);
  verdict = judge(facts_of(status));
  CHECK(verdict.level == Level::critical);
  CHECK(verdict.availability.without_quorum == 2);
  // The copies of node 3 were reported as incomplete. That report does not count once the node is
  // dead.
  see(status, 2, wire::Liveness::alive);
  see(status, 3, wire::Liveness::dead);
  CHECK(codes(judge(facts_of(status))) == Codes{"node_dead"});
}

TEST_CASE("zones: all of a zone dead is within what was promised") {
  auto all = facts(6);
  CHECK(judge(all).availability.zones_may_fail == 1);
  member(all, 1).state = SeenState::dead;
  member(all, 4).state = SeenState::dead;
  const auto verdict = judge(all);
  CHECK(verdict.level == Level::degraded);
  CHECK(verdict.availability.without_quorum == 0);
  CHECK(verdict.availability.zones_may_fail == 0);
}

TEST_CASE("epochs that differ are named with who is behind") {
  auto all = facts();
  member(all, 2).epoch = {.lineage = 1, .number = 7};
  CHECK(judge(all).level == Level::ok);  // the epochs may differ for a moment
  member(all, 2).is_epoch_late = true;
  auto verdict = judge(all);
  CHECK(codes(verdict) == Codes{"epoch_differs"});
  CHECK(contains(verdict.text, "node 22222222 (zone b) is at epoch 1.7, and this node is at 1.1"));
  CHECK(contains(verdict.text, "this node fetches"));
  member(all, 2).epoch = {};  // the node has not told its epoch yet, which is no problem
  CHECK(judge(all).level == Level::ok);
  // The last known epoch of a dead node does not count.
  member(all, 2).epoch = {.lineage = 1, .number = 7};
  member(all, 2).state = SeenState::dead;
  CHECK(codes(judge(all)) == Codes{"node_dead"});
}

TEST_CASE("forming: the first blocker is the verdict, all are problems") {
  const Facts forming{.self = node_id(1), .blockers = {"this node waits to be joined", "b"}};
  const auto verdict = judge(forming);
  CHECK(verdict.level == Level::forming);
  CHECK(verdict.text == "this node waits to be joined");
  CHECK(codes(verdict) == Codes{"forming", "forming"});
  CHECK(judge(Facts{.self = node_id(1)}).level == Level::forming);
}

TEST_CASE("this node's own troubles: the worst stands first") {
  auto all = facts();
  all.shards[0].copies_in_doubt = 2;
  CHECK(codes(judge(all)) == Codes{"copies_in_doubt"});
  all.shards[0].copies_in_doubt = 0;
  all.shards[0].is_behind = true;
  CHECK(codes(judge(all)) == Codes{"store_behind"});
  all.shards.push_back(
      {.shard = 1, .store = ShardFacts::Store::stopped, .reason = "fdatasync: I/O error"});
  const auto verdict = judge(all);
  CHECK(verdict.level == Level::critical);
  CHECK(codes(verdict) == Codes{"store_stopped", "store_behind"});
  CHECK(verdict.problems[0].node == node_id(1));
  CHECK(contains(verdict.text, "fdatasync: I/O error"));
  all.shards = {{.store = ShardFacts::Store::read_only, .reason = "the disk is full"}};
  CHECK(codes(judge(all)) == Codes{"store_read_only"});
  all.shards.clear();
  CHECK(codes(judge(all)) == Codes{"shards_silent"});
}

TEST_CASE("descriptors that run out are told of, with what to do") {
  auto status = status_of();
  status.descriptors = {.open = 100, .most = 1024};
  CHECK(judge(facts_of(status)).level == Level::ok);
  status.descriptors.open = 760;
  const auto verdict = judge(facts_of(status));
  CHECK(codes(verdict) == Codes{"descriptors_short"});
  CHECK(verdict.problems[0].node == status.node);
  CHECK(contains(verdict.text, "760 of 1024 file descriptors"));
}

TEST_CASE("an expired certificate is a problem, but a refused connection is not") {
  auto facts = facts_of(status_of());
  facts.now = WallTime();
  facts.tls.certificates = {{"node", facts.now + std::chrono::days(1)}};
  facts.tls.refusals = {{.words = "a stranger", .is_between_nodes = true}};
  CHECK(judge(facts).level == Level::ok);
  facts.now += std::chrono::days(2);
  CHECK(codes(judge(facts)) == Codes{"certificate_expired"});
  CHECK(contains(judge(facts).text, "tls.certificate has expired on 1970-01-02 00:00 UTC"));
}

TEST_CASE("a status' facts: who was never heard of is not called dead") {
  auto status = status_of();
  see(status, 2, wire::Liveness::suspect);
  see(status, 3, wire::Liveness::left);
  auto view = std::make_shared<RingView>(*status.view);
  status.view = view;
  CHECK(seen_state_of(*view->peer(node_id(1))) == SeenState::alive);
  CHECK(seen_state_of(*view->peer(node_id(2))) == SeenState::suspect);
  CHECK(seen_state_of(*view->peer(node_id(3))) == SeenState::left);
  CHECK(seen_state_of(PeerView{.node = node_id(9)}) == SeenState::unheard);
  const auto facts = facts_of(status);
  CHECK(facts.members.size() == 3);
  CHECK(facts.shards.size() == 2);
  CHECK(facts.shards_expected == 2);
  status.view = nullptr;
  CHECK(facts_of(status).epoch == nullptr);
}

}  // namespace coterie::verdict_test
