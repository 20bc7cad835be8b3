#include "node/peers/paces.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/wire/feature_bits.h"
#include "tests/unit/node/samples.h"

namespace coterie::paces_test {

using namespace std::chrono_literals;
using Slow = std::vector<SlowNode>;

namespace {

RingView view_of(std::shared_ptr<const Epoch> epoch) {
  RingView out;
  out.epoch = std::move(epoch);
  for (const Member& member : out.epoch->members()) {
    out.peers.push_back({.node = member.id, .liveness = wire::Liveness::alive});
    out.peers.back().meta.shards = 1;
    out.peers.back().meta.features = wire::own_features;
  }
  return out;
}

/// Node 1, which probes each other node once a second, and whenever Paces asks for it.
struct World {
  RingView view;
  Paces paces;
  Instant now;
  std::map<NodeId, Duration> round_trips;
  std::map<NodeId, Instant> probes;

  explicit World(std::shared_ptr<const Epoch> epoch = sample_epoch())
      : view(view_of(std::move(epoch))) {
    paces.set_view(node_id(1), view);
  }
  void probe(NodeId node) {
    if (probes.try_emplace(node, now).second) paces.on_probe(node, {.sent = now});
  }
  Slow pass(Duration time) {
    for (const Instant end = now + time; now < end; now += 10ms) {
      for (const NodeId node : paces.look(now)) probe(node);
      for (const PeerView& peer : view.peers) {
        const auto sent = probes.find(peer.node);
        if (sent != probes.end() && now > sent->second + round_trips[peer.node]) {
          paces.on_answer(peer.node, {.sent = sent->second}, now);
          probes.erase(sent);
        }
        if (now.time_since_epoch() % 1s == 0s) probe(peer.node);
      }
    }
    return paces.findings();
  }
};

}  // namespace

TEST_CASE("a late node is found at once, is named later, and is forgiven after ten seconds") {
  World world;
  world.round_trips[node_id(2)] = 400ms;
  CHECK(world.pass(300ms) == Slow{{node_id(2), false}});
  CHECK(world.pass(2s) == Slow{{node_id(2), true}});
  world.round_trips.clear();
  CHECK(world.pass(9s).size() == 1);
  CHECK(world.pass(1s).empty());
}

TEST_CASE("a smaller delay counts only if it is steady") {
  World world;
  world.round_trips[node_id(2)] = 200ms;
  world.pass(250ms);
  world.round_trips.clear();
  CHECK(world.pass(750ms).empty());
  world.round_trips[node_id(2)] = 150ms;
  CHECK(world.pass(500ms) == Slow{{node_id(2), false}});
}

TEST_CASE("one long pause is not lasting, and a restart is forgiven at once") {
  World world;
  world.round_trips[node_id(2)] = 8s;
  CHECK(world.pass(8s) == Slow{{node_id(2), false}});
  world.view.peers[1].meta.run = RunId{7};
  world.paces.set_view(node_id(1), world.view);
  CHECK(world.paces.findings().empty());
}

TEST_CASE("a node that is so late that it seems dead again and again stays slow") {
  World world;
  world.round_trips[node_id(2)] = 60s;
  for (int second = 0; second < 20; ++second) {
    world.pass(1s);
    world.view.peers[1].liveness = second % 2 == 0 ? wire::Liveness::dead : wire::Liveness::alive;
    world.paces.set_view(node_id(1), world.view);
  }
  CHECK(world.paces.findings() == Slow{{node_id(2), true}});
}

TEST_CASE("no node is slow if all are") {
  World world;
  world.round_trips = {{node_id(2), 700ms}, {node_id(3), 300ms}};
  CHECK(world.pass(9s).empty());
}

TEST_CASE("a shard that was stopped itself blames nobody") {
  World world;
  world.probe(node_id(2));
  world.now += 2s;
  CHECK(world.pass(1s).empty());
}

TEST_CASE("only the nodes of the own site are judged") {
  World world(epoch_of_two_sites());
  for (const std::uint64_t late : {2U, 4U, 5U, 6U}) world.round_trips[node_id(late)] = 500ms;
  CHECK(world.pass(9s) == Slow{{node_id(2), true}});
}

TEST_CASE("one report makes all nodes avoid a node, and two name it, unless a node is too old") {
  RingView view = view_of(sample_epoch());
  view.peers[0].meta.slow = {{node_id(2), true}};
  CHECK(decode_meta(encode_meta(view.peers[0].meta)).value() == view.peers[0].meta);
  CHECK(view.slow_nodes() == Slow{{node_id(2), false}});
  view.peers[2].meta.slow = {{node_id(2), true}};
  CHECK(view.slow_nodes() == Slow{{node_id(2), true}});
  view.peers[1].meta.features &= ~wire::slow_nodes_feature;
  CHECK(view.slow_nodes().empty());
}

TEST_CASE("a node that most others find slow cannot make them slow") {
  RingView view = view_of(sample_epoch());
  view.peers[0].meta.slow = {{node_id(2), true}, {node_id(3), true}};
  view.peers[1].meta.slow = view.peers[2].meta.slow = {{node_id(1), true}};
  CHECK(view.slow_nodes() == Slow{{node_id(1), true}});
}

TEST_CASE("three sites of one node judge each other") {
  BirthInput input{.cluster = {.high = 1, .low = 2}, .hash_seed = 3, .partitions = 16};
  input.replicas = 3;
  input.buckets = {{.id = BucketId{1}, .name = "commit"}};
  input.sites = {{"a", 1}, {"b", 1}, {"c", 1}};
  for (std::uint64_t i = 1; i <= 3; ++i) {
    input.members.push_back({.id = node_id(i),
                             .address = "127.0.0.1:" + std::to_string(7400 + i),
                             .site = input.sites[i - 1].name});
  }
  World world(std::make_shared<const Epoch>(first_epoch(std::move(input)).value()));
  world.round_trips = {{node_id(2), 500ms}, {node_id(3), 80ms}};
  CHECK(world.pass(9s) == Slow{{node_id(2), true}});
}

}  // namespace coterie::paces_test
