#include <doctest/doctest.h>

#include <memory>
#include <utility>
#include <vector>

#include "node/service/quorum_watch.h"
#include "tests/unit/node/samples.h"

namespace coterie::quorum_map_test {
namespace {

using service::QuorumMap;

const Bucket linearizable{.kind = BucketKind::linearizable};

/// Node 1 has lost all nodes after the first `reached` ones.
struct Outage {
  Outage(std::shared_ptr<const Epoch> epoch, std::uint64_t reached,
         wire::Liveness rumour = wire::Liveness::dead) {
    view.epoch = std::move(epoch);
    for (const Member& member : view.epoch->members()) {
      const bool is_lost = member.id.low > reached;
      view.peers.push_back(
          {.node = member.id, .liveness = is_lost ? rumour : wire::Liveness::alive});
      if (is_lost) lost.push_back(member.id);
    }
  }
  RingView view;
  std::vector<NodeId> lost;
  QuorumMap map{view, node_id(1), lost};
};

TEST_CASE("the larger side of a cut serves although some partitions lack their quorum") {
  for (std::size_t nodes = 3; nodes <= 9; ++nodes) {
    const auto epoch = sample_epoch(nodes, 256);
    for (std::uint64_t reached = 1; reached <= nodes; ++reached) {
      CAPTURE(nodes);
      CAPTURE(reached);
      CHECK(Outage(epoch, reached).map.serves(linearizable) == (2 * reached >= nodes));
    }
  }
}

TEST_CASE("a node may have been removed only if the lost members could do without it") {
  CHECK(Outage(sample_epoch(4), 1).map.may_be_removed());
  CHECK(Outage(sample_epoch(5), 2).map.may_be_removed());
  CHECK_FALSE(Outage(sample_epoch(3), 1).map.may_be_removed());
  CHECK_FALSE(Outage(sample_epoch(7), 4).map.may_be_removed());
  CHECK_FALSE(Outage(sample_epoch(4), 1, wire::Liveness::left).map.may_be_removed());
}

TEST_CASE("a lone node has only the quorums of one copy") {
  const Outage alone(sample_epoch(3), 1);
  const Bucket cheap_reads{.r = 1, .w = 3};
  CHECK(alone.map.has_quorum(cheap_reads, PartitionId{0}, QuorumMap::Use::read));
  CHECK_FALSE(alone.map.has_quorum(cheap_reads, PartitionId{0}, QuorumMap::Use::write));
  CHECK_FALSE(alone.map.serves(cheap_reads));
  CHECK_FALSE(alone.map.serves({.sloppy = true}));
}

TEST_CASE("fallbacks give the smaller side of a cut a quorum") {
  const Outage two_of_seven(sample_epoch(7, 64), 2);
  CHECK_FALSE(two_of_seven.map.serves({}));
  CHECK(two_of_seven.map.serves({.sloppy = true}));
}

TEST_CASE("a site that is cut off serves only local quorums") {
  const Bucket local{.r_sites = SiteQuorum::local, .w_sites = SiteQuorum::local};
  const Outage east(epoch_of_two_sites(), 2);
  CHECK(east.map.serves(local));
  CHECK_FALSE(east.map.serves({.r_sites = SiteQuorum::local, .w_sites = SiteQuorum::each}));
  CHECK_FALSE(east.map.serves(linearizable));
  CHECK_FALSE(Outage(epoch_of_two_sites(), 1).map.serves(local));
}

TEST_CASE("a lost owner counts while another owner may reach it") {
  Outage cut(epoch_of_two_sites(), 3, wire::Liveness::alive);
  for (const std::size_t neighbour : {1U, 2U}) {
    CHECK(cut.map.serves(linearizable));
    for (const NodeId node : cut.lost) cut.view.peers[neighbour].meta.unreached.push_back({node});
  }
  CHECK_FALSE(cut.map.serves(linearizable));
}

}  // namespace
}  // namespace coterie::quorum_map_test
