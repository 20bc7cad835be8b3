#include "node/peers/peer_links.h"

#include <doctest/doctest.h>

#include <deque>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/wire/feature_bits.h"
#include "tests/unit/node/hand_time.h"
#include "tests/unit/node/noting_transport.h"
#include "tests/unit/node/samples.h"

namespace coterie::peer_links_test {

using namespace std::chrono_literals;

namespace {

std::shared_ptr<const RingView> view(wire::Liveness liveness = wire::Liveness::alive,
                                     std::shared_ptr<const Epoch> epoch = sample_epoch()) {
  auto out = std::make_shared<RingView>();
  out->epoch = std::move(epoch);
  for (std::uint64_t i = 1; i <= out->epoch->members().size(); ++i) {
    PeerView peer{.node = node_id(i), .liveness = liveness};
    peer.meta.peer = {.host = "127.0.0.1", .port = static_cast<std::uint16_t>(7000 + i)};
    peer.meta.shards = 2;
    out->peers.push_back(peer);
  }
  return out;
}

struct World {
  HandClock clock;
  NotingTransport transport;
  PeerLinks links{clock, Random(1), [](ShardIndex theirs) { return wire::Hello{.shard = theirs}; }};
  PeerLinks::Target two{.node = node_id(2), .shard = ShardIndex{1}};

  World() {
    links.attach(transport);
    links.set_view(view());
  }
  void open(std::uint64_t connection, NodeId node) {
    links.on_open(NotingTransport::link(connection), wire::Hello{.node = node});
  }
  /// Lets time pass as a shard does. Returns how many links have become silent.
  std::size_t pass(Duration time) {
    std::size_t silent = 0;
    const Instant end = clock.time + time;
    while (links.next_look() <= end) {
      clock.time = std::max(clock.time, links.next_look());
      silent += links.look().size();
    }
    clock.time = end;
    return silent;
  }
  void answer_probe(std::uint64_t connection) {
    links.on_heard(NotingTransport::link(connection));
    links.on_probe_answered(NotingTransport::link(connection));
  }
  /// Opens the first link, to `two`, with a request that is answered.
  void use_two() {
    REQUIRE(links.send(two, "a"));
    open(1, node_id(2));
    links.on_heard(NotingTransport::link(1));
    transport.sent.clear();
  }
};

}  // namespace

TEST_CASE("exactly the nodes of the current view are known, even if their hashes collide") {
  World world;
  const auto id = [](std::uint64_t i) { return NodeId{.high = i << 32}; };
  for (const std::uint64_t count : {40U, 3U, 0U, 17U}) {
    auto next = std::make_shared<RingView>(*view());
    next->peers.clear();
    for (std::uint64_t i = 1; i <= count; ++i) {
      next->peers.push_back({.node = id(i), .liveness = wire::Liveness::alive});
    }
    world.links.set_view(next);
    for (std::uint64_t i = 1; i <= 50; ++i) CHECK(world.links.is_alive(id(i)) == (i <= count));
  }
}

TEST_CASE("a link is dialled once, to the shard that is wanted") {
  World world;
  CHECK(world.links.send(world.two, "a"));
  CHECK(world.links.send(world.two, "b"));
  REQUIRE(world.transport.dialled.size() == 1);
  CHECK(world.transport.dialled[0].first == Address{.host = "127.0.0.1", .port = 7002});
  CHECK(world.transport.dialled[0].second == ShardIndex{1});
  CHECK(world.transport.sent_to(NotingTransport::link(1)) == std::vector<Bytes>{"a", "b"});
  CHECK_FALSE(world.links.is_connected(node_id(2)));
  world.open(1, node_id(2));
  CHECK(world.links.is_connected(node_id(2)));
}

TEST_CASE("a lost link is not dialled again before its back-off, which grows") {
  World world;
  Duration before{0};
  for (std::uint64_t loss = 1; loss <= 5; ++loss) {
    REQUIRE(world.links.send(world.two, "a"));
    world.links.on_closed(NotingTransport::link(loss));
    CHECK(world.links.take_lost() == std::vector{world.two});
    CHECK_FALSE(world.links.is_reachable(node_id(2)));
    CHECK_FALSE(world.links.send(world.two, "b"));
    const Instant lost = world.clock.time;
    while (!world.links.is_reachable(node_id(2))) world.clock.time += 1ms;
    const Duration waited = world.clock.time - lost;
    CHECK(waited * 2 >= before);
    CHECK(waited <= 2s);
    before = waited;
  }
  CHECK(before >= 300ms);
}

TEST_CASE("who is removed for dead is not reached, whatever it says, until it is not any more") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.open(1, node_id(2));
  auto removed = std::make_shared<RingView>(*view());
  removed->peers[1].liveness = wire::Liveness::dead;
  removed->peers[1].is_removed = true;
  world.links.set_view(removed);
  CHECK(world.links.take_lost() == std::vector{world.two});
  CHECK_FALSE(world.links.is_connected(node_id(2)));
  world.clock.time += 10s;
  CHECK_FALSE(world.links.is_reachable(node_id(2)));
  CHECK_FALSE(world.links.send(world.two, "b"));
  CHECK(world.transport.dialled.size() == 1);
  world.links.set_view(view());
  CHECK(world.links.send(world.two, "c"));
}

TEST_CASE("a node that is alive again is dialled at once") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.links.on_closed(NotingTransport::link(1));
  world.links.set_view(view(wire::Liveness::dead));
  CHECK_FALSE(world.links.send(world.two, "b"));
  world.links.set_view(view());
  CHECK(world.links.send(world.two, "b"));
}

TEST_CASE("a link that another node answers is closed") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.open(1, node_id(3));
  CHECK(world.transport.closed == std::vector<ConnectionId>{NotingTransport::link(1)});
  CHECK_FALSE(world.links.is_reachable(node_id(2)));
}

TEST_CASE("nothing is sent to a node without an address") {
  World world;
  CHECK_FALSE(world.links.send({.node = node_id(9), .shard = ShardIndex{0}}, "a"));
  CHECK_FALSE(world.links.is_reachable(node_id(9)));
  CHECK_FALSE(world.links.shard_of(node_id(9), PartitionId{1}));
  CHECK(world.links.shard_of(node_id(2), PartitionId{5})->shard == ShardIndex{1});
}

TEST_CASE("a dead node's silent link is given up, and frames do not pile up for it") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.open(1, node_id(2));
  world.links.set_view(view(wire::Liveness::dead));
  CHECK(world.links.send(world.two, "b"));
  world.clock.time += 2s;
  CHECK_FALSE(world.links.send(world.two, "c"));
  CHECK(world.transport.closed == std::vector<ConnectionId>{NotingTransport::link(1)});
  CHECK(world.links.take_lost() == std::vector{world.two});
  CHECK_FALSE(world.links.is_reachable(node_id(2)));
  world.clock.time += 2s;
  CHECK_FALSE(world.links.send(world.two, "d"));
  CHECK(world.transport.dialled.size() == 2);
  CHECK(world.transport.sent_to(NotingTransport::link(2)).empty());
}

TEST_CASE("one that answers is used, whatever gossip says") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.open(1, node_id(2));
  world.links.set_view(view(wire::Liveness::dead));
  for (int i = 0; i < 5; ++i) {
    world.clock.time += 900ms;
    world.links.on_heard(NotingTransport::link(1));
    CHECK(world.links.send(world.two, "b"));
  }
  CHECK(world.links.is_reachable(node_id(2)));
}

TEST_CASE("what was cut off is dialled anew when it is alive again") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.open(1, node_id(2));
  world.links.set_view(view(wire::Liveness::dead));
  world.clock.time += 5s;
  world.links.set_view(view());
  CHECK(world.transport.closed == std::vector<ConnectionId>{NotingTransport::link(1)});
  CHECK(world.links.take_lost() == std::vector{world.two});
  CHECK(world.links.send(world.two, "b"));
  CHECK(world.transport.sent.back() == std::pair{NotingTransport::link(2), Bytes("b")});
}

TEST_CASE("a link of the living that answers nothing is given up, an idle one is not") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.open(1, node_id(2));
  world.clock.time += 60s;
  CHECK(world.links.send(world.two, "b"));
  world.clock.time += 2s;
  CHECK(world.links.send(world.two, "c"));
  world.links.on_heard(NotingTransport::link(1));
  world.clock.time += 2s;
  CHECK(world.links.send(world.two, "d"));
  CHECK(world.transport.closed.empty());
  world.clock.time += 4s;
  CHECK_FALSE(world.links.send(world.two, "e"));
  CHECK(world.transport.closed == std::vector<ConnectionId>{NotingTransport::link(1)});
  CHECK(world.links.take_lost() == std::vector{world.two});
}

TEST_CASE("a dial that nobody answers is given up") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.clock.time += 4s;
  CHECK_FALSE(world.links.send(world.two, "b"));
  CHECK(world.links.take_lost() == std::vector{world.two});
}

TEST_CASE("a node that says go away gets nothing new, and is dialled once it has gone") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.open(1, node_id(2));
  world.links.on_go_away(NotingTransport::link(1));
  CHECK_FALSE(world.links.send(world.two, "b"));
  CHECK_FALSE(world.links.is_reachable(node_id(2)));
  CHECK_FALSE(world.links.is_connected(node_id(2)));
  // The connection stays open for answers that are still missing.
  CHECK(world.transport.closed.empty());
  SUBCASE("by itself") {
    world.links.on_closed(NotingTransport::link(1));
  }
  SUBCASE("or not, in time") {
    world.clock.time += 5s;
    CHECK_FALSE(world.links.send(world.two, "b"));
    CHECK(world.transport.closed == std::vector<ConnectionId>{NotingTransport::link(1)});
  }
  CHECK(world.links.take_lost() == std::vector{world.two});
  world.clock.time += 3s;
  CHECK(world.links.is_reachable(node_id(2)));
  CHECK(world.links.send(world.two, "c"));
  CHECK(world.transport.dialled.size() == 2);
}

TEST_CASE("each shard of a node is reached by a link of its own") {
  World world;
  const PeerLinks::Target other{.node = node_id(2), .shard = ShardIndex{0}};
  CHECK(world.links.can_send(world.two));
  REQUIRE(world.links.send(world.two, "a"));
  REQUIRE(world.links.send(other, "a"));
  world.open(1, node_id(2));
  world.open(2, node_id(2));
  CHECK(world.links.can_send(world.two));
  world.links.on_go_away(NotingTransport::link(1));
  CHECK_FALSE(world.links.can_send(world.two));
  CHECK(world.links.can_send(other));
  CHECK(world.links.is_connected(node_id(2)));

  world.links.on_closed(NotingTransport::link(2));
  CHECK_FALSE(world.links.can_send(other));
  world.clock.time += 1s;
  CHECK(world.links.can_send(other));
  world.links.set_view(view(wire::Liveness::dead));
  CHECK_FALSE(world.links.can_send(other));
  CHECK_FALSE(world.links.can_send({.node = node_id(9), .shard = ShardIndex{0}}));
}

TEST_CASE("a link whose silence is noticed by looking is given up, too") {
  World world;
  REQUIRE(world.links.send(world.two, "a"));
  world.open(1, node_id(2));
  REQUIRE(world.links.send(world.two, "b"));
  world.clock.time += 4s;
  CHECK_FALSE(world.links.can_send(world.two));
  CHECK(world.links.take_lost() == std::vector{world.two});
}

TEST_CASE("quick answers need no probes, and a long request does not make its link silent") {
  World world;
  world.use_two();
  for (int i = 0; i < 100; ++i) {
    REQUIRE(world.links.send(world.two, "quick"));
    world.pass(10ms);
    world.links.on_heard(NotingTransport::link(1));
  }
  world.pass(1s);
  CHECK(world.transport.sent.size() == 100);
  REQUIRE(world.links.send(world.two, "long"));
  for (std::size_t probes = 1; probes <= 100; ++probes) {
    world.links.expect_answer(world.two);
    CHECK(world.pass(95ms) + world.pass(5ms) == 0);
    REQUIRE(world.transport.sent.size() == 101 + probes);
    world.clock.time -= 40ms;  // The probe's answer came soon after it was sent.
    world.answer_probe(1);
  }
  CHECK(world.links.can_send(world.two));
  CHECK_FALSE(world.links.is_doubted(world.two));
}

TEST_CASE("the health of a partition's link follows that link") {
  World world;
  world.use_two();
  const auto health = [&](std::uint32_t partition) {
    return world.links.health_of(node_id(2), PartitionId{partition});
  };
  CHECK(health(3).can_send);
  CHECK(health(3).is_alive);
  CHECK(health(3).is_connected);
  CHECK_FALSE(health(3).is_doubted);

  REQUIRE(world.links.send(world.two, "b"));
  world.pass(4s);
  const PeerLinks::Health lapsed = health(3);
  CHECK_FALSE(lapsed.can_send);
  CHECK_FALSE(lapsed.is_connected);
  CHECK(lapsed.is_doubted);
  CHECK(health(2).can_send);
  CHECK_FALSE(health(2).is_doubted);

  world.links.set_view(view(wire::Liveness::suspect));
  CHECK_FALSE(health(2).is_alive);
  CHECK_FALSE(world.links.health_of(node_id(9), PartitionId{0}).can_send);
}

TEST_CASE("a silent link stays doubted while it is opened again, until the node answers") {
  World world;
  world.use_two();
  REQUIRE(world.links.send(world.two, "b"));
  CHECK(world.pass(290ms) == 0);
  CHECK(world.pass(30ms) == 1);
  CHECK(world.links.unreached().empty());
  CHECK(world.pass(3s) == 0);
  CHECK_FALSE(world.links.can_send(world.two));
  CHECK(world.pass(100ms) == 0);
  REQUIRE(world.transport.dialled.size() == 2);
  CHECK(world.links.is_doubted(world.two));
  CHECK(world.links.unreached() == std::vector<Unreached>{{.node = node_id(2), .is_silent = true}});
  world.open(2, node_id(2));
  CHECK_FALSE(world.links.is_doubted(world.two));
  CHECK(world.links.unreached().empty());
}

TEST_CASE("a long round trip is learned, although other answers arrive between the probes") {
  for (const int answer_pause_ms : {170, 330, 430, 610, 810}) {
    World world;
    world.use_two();
    std::deque<Instant> answers;
    std::size_t silences_later = 0;
    for (int ms = 10; ms <= 20'000; ms += 10) {
      if (ms % 100 == 0) world.links.expect_answer(world.two);
      silences_later += world.pass(10ms) * (ms > 3000 ? 1U : 0U);
      answers.insert(answers.end(), world.transport.sent.size(), world.clock.time + 400ms);
      world.transport.sent.clear();
      if (ms % answer_pause_ms == 0) world.links.on_heard(NotingTransport::link(1));
      for (; !answers.empty() && answers.front() <= world.clock.time; answers.pop_front()) {
        world.answer_probe(1);
      }
    }
    CHECK(silences_later == 0);
  }
}

TEST_CASE("a busy link forgets the long round trip of an overload") {
  World world;
  world.use_two();
  REQUIRE(world.links.send(world.two, "b"));
  for (int probe = 0; probe < 2; ++probe) {
    world.pass(600ms);
    world.answer_probe(1);
  }
  for (int second = 0; second < 5; ++second) {
    world.pass(1s);
    world.links.on_heard(NotingTransport::link(1));
    world.transport.sent.clear();
    world.links.look_at_idle();
    if (!world.transport.sent.empty()) world.answer_probe(1);
  }
  REQUIRE(world.links.send(world.two, "c"));
  CHECK(world.pass(350ms) == 1);
}

TEST_CASE("a shard that was stopped itself reads its sockets before it calls a link silent") {
  World world;
  world.use_two();
  REQUIRE(world.links.send(world.two, "b"));
  world.pass(60ms);
  world.clock.time += 2s;
  CHECK(world.links.look().empty());
  world.answer_probe(1);
  CHECK(world.pass(100ms) == 0);
}

TEST_CASE("a probe behind a large frame gets more time") {
  World world;
  world.use_two();
  REQUIRE(world.links.send(world.two, Bytes(limits::value_bytes_most, 'v')));
  CHECK(world.pass(500ms) == 0);
  CHECK(world.pass(200ms) == 1);
}

TEST_CASE("a link is not silent while a large frame arrives, but when that frame stalls") {
  World world;
  world.use_two();
  REQUIRE(world.links.send(world.two, "b"));
  for (int i = 0; i < 50; ++i) {
    world.transport.arriving += 1000;
    REQUIRE(world.pass(100ms) == 0);
    REQUIRE(world.links.can_send(world.two));
  }
  CHECK(world.pass(700ms) == 1);
}

TEST_CASE("a silent link is not closed once a large frame has begun to arrive") {
  World world;
  world.use_two();
  REQUIRE(world.links.send(world.two, "b"));
  REQUIRE(world.pass(4s) == 1);
  world.transport.arriving = 1000;
  CHECK(world.links.can_send(world.two));
  CHECK_FALSE(world.links.is_doubted(world.two));
}

TEST_CASE("a link that sends a large frame gets more time before it is closed") {
  World world;
  world.use_two();
  REQUIRE(world.links.send(world.two, Bytes(limits::value_bytes_most, 'v')));
  world.pass(3200ms);
  CHECK(world.links.can_send(world.two));
  world.pass(100ms);
  CHECK_FALSE(world.links.can_send(world.two));
}

TEST_CASE("a link that no request uses is checked, too") {
  World world;
  world.use_two();
  world.pass(5s);
  world.links.look_at_idle();
  CHECK(world.pass(11s) == 1);
  world.links.look_at_idle();
  CHECK(world.links.take_lost() == std::vector{world.two});
}

TEST_CASE("one node of another site is watched without requests, and all if that one is silent") {
  World world;
  const auto watch = [&world] {
    world.links.look_at_sites(node_id(1));
    world.pass(10ms);
  };
  watch();
  CHECK(world.transport.dialled.empty());

  world.links.set_view(view(wire::Liveness::alive, epoch_of_two_sites()));
  watch();
  REQUIRE(world.transport.dialled.size() == 2);  // both shards of one node
  const NodeId far = world.links.target_of(NotingTransport::link(1))->node;
  CHECK(far >= node_id(4));
  world.open(1, far);
  world.open(2, far);
  watch();
  world.pass(4s);
  watch();
  CHECK(world.transport.dialled.size() == 2);

  world.pass(4s);
  watch();
  world.pass(5s);
  CHECK(world.links.unreached().size() == 3);
}

TEST_CASE("refusals in the background are reported, and do not delay a request") {
  World world;
  world.use_two();
  for (std::size_t loss = 1; loss <= 8; ++loss) {
    REQUIRE(world.transport.dialled.size() == loss);
    world.links.on_closed(NotingTransport::link(loss));
    CHECK(world.links.can_send(world.two) == (loss > 1));
    while (world.transport.dialled.size() == loss) world.pass(10ms);
  }
  CHECK(world.links.unreached() == std::vector<Unreached>{{.node = node_id(2)}});
  auto starting = std::make_shared<RingView>(*view());
  starting->peers[1].meta.unsure = all_partitions;
  world.links.set_view(starting);
  CHECK(world.links.unreached().empty());
  world.links.set_view(view());
  CHECK(world.links.unreached().empty());
}

TEST_CASE("only a node that announces large frames gets one") {
  World world;
  const Bytes large(limits::frame_bytes + 8, 'v');
  CHECK_FALSE(world.links.send(world.two, Bytes(large)));
  auto newer = std::make_shared<RingView>(*view());
  newer->peers[1].meta.features = wire::large_frames_feature;
  world.links.set_view(newer);
  CHECK(world.links.send(world.two, Bytes(large)));
}

TEST_CASE("a link refuses frames while its queue exceeds the limit, and stays open") {
  World world;
  PeerLinks links(
      world.clock, Random(1), [](ShardIndex) { return wire::Hello{}; }, 100);
  links.attach(world.transport);
  links.set_view(view());
  CHECK(links.send(world.two, Bytes(500, 'a')));
  world.transport.queued[NotingTransport::link(1)] = 101;
  CHECK_FALSE(links.send(world.two, "b"));
  world.transport.queued[NotingTransport::link(1)] = 100;
  CHECK(links.send(world.two, "c"));
  CHECK(world.transport.closed.empty());
}

}  // namespace coterie::peer_links_test
