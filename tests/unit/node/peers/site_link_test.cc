#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/wire/codec.h"
#include "node/peers/bundles.h"
#include "node/peers/peer_calls.h"
#include "tests/unit/node/hand_time.h"
#include "tests/unit/node/noting_transport.h"
#include "tests/unit/node/samples.h"

namespace coterie::site_link_test {
namespace {

using namespace std::chrono_literals;

constexpr ConnectionId far{1};

Bytes vote(std::uint64_t id) {
  return wire::encode(wire::Relayed{.from = node_id(5)}, {.request_id = id});
}

std::vector<std::uint64_t> ids_in(BytesView bundle) {
  std::vector<std::uint64_t> out;
  const auto take = [&out](const wire::FrameHeader& header, BytesView) {
    out.push_back(header.request_id);
  };
  CHECK(Bundles::open(bundle.substr(wire::header_bytes), take));
  return out;
}

/// Node 1 of two sites. Its background traffic with the other site may be 10,000 bytes per second.
struct TwoSites {
  TwoSites() {
    auto view = std::make_shared<RingView>(RingView{.epoch = epoch_of_two_sites()});
    for (const Member& member : view->epoch->members()) {
      view->peers.push_back({.node = member.id,
                             .liveness = wire::Liveness::alive,
                             .meta = {.peer = *Address::parse(member.address), .shards = 1}});
    }
    links.attach(transport);
    links.set_view(view);
    calls.relays().set_view(view);
    bundles.attach(transport);
    bundles.add(far);
  }
  void write_to(std::uint64_t node) {
    const Bytes record(5000, 'v');
    const wire::ReplicaWrite write{.scope = {}, .key = "k", .record = record};
    REQUIRE(calls.ask<wire::ReplicaWriteReply>(node_id(node), write, 2s,
                                               [this](const auto&) { ++ended; }));
  }

  HandClock clock;
  HandTimers timers{clock};
  NotingTransport transport;
  PeerLinks links{clock, Random(1), [](ShardIndex theirs) { return wire::Hello{.shard = theirs}; }};
  PeerCalls calls{{clock, timers, links, node_id(1)}, 10'000};
  Bundles bundles{clock, timers};
  int ended = 0;
};

TEST_CASE("votes for which nobody waits are bundled, and a request takes them along at once") {
  TwoSites world;
  for (std::uint64_t id = 1; id <= 3; ++id) REQUIRE(world.bundles.send(far, vote(id)));
  world.timers.advance(limits::bundle_wait - 1ms);
  CHECK(world.transport.sent.empty());
  world.timers.advance(1ms);
  REQUIRE(world.transport.sent.size() == 1);
  CHECK(ids_in(world.transport.sent[0].second) == std::vector<std::uint64_t>{1, 2, 3});
  CHECK(world.bundles.saved_bytes() > 0);

  REQUIRE(world.bundles.send(far, vote(4)));
  REQUIRE(world.bundles.send(far, wire::encode(wire::RingRequest{}, {.request_id = 5})));
  world.timers.advance(0ms);
  REQUIRE(world.transport.sent.size() == 2);
  CHECK(ids_in(world.transport.sent[1].second) == std::vector<std::uint64_t>{4, 5});

  world.bundles.on_frame(far, wire::Kind::relay);
  REQUIRE(world.bundles.send(far, vote(6)));
  world.timers.advance(0ms);
  CHECK(world.transport.sent.size() == 3);
}

TEST_CASE("a bundle with many frames does not wait") {
  TwoSites world;
  for (std::uint64_t id = 0; id < limits::bundle_frames; ++id) {
    CHECK(world.transport.sent.empty());
    REQUIRE(world.bundles.send(far, vote(id)));
  }
  CHECK(world.transport.sent.size() == 1);
}

TEST_CASE("a full queue refuses a frame, instead of losing its bundle later") {
  TwoSites world;
  world.transport.queued[far] = limits::peer_queue_bytes;
  world.transport.full = {far};
  CHECK_FALSE(world.bundles.send(far, vote(1)));
}

TEST_CASE("a bundle that is cut short or nested is refused") {
  const auto opens = [](BytesView frames) {
    const Bytes bundle = wire::encode(wire::Bundle{.frames = frames}, {});
    return Bundles::open(BytesView(bundle).substr(wire::header_bytes), [](auto&, auto) {});
  };
  const Bytes frame = vote(1);
  CHECK(opens(frame));
  CHECK_FALSE(opens(BytesView(frame).substr(0, frame.size() - 8)));
  CHECK_FALSE(opens(frame + "more"));
  CHECK_FALSE(opens(wire::encode(wire::Bundle{.frames = frame}, {})));
}

TEST_CASE("repairs in another site wait for the limit of the link, and those in this site do not") {
  TwoSites world;
  for (int i = 0; i < 4; ++i) world.write_to(2);
  CHECK(world.transport.sent.size() == 4);
  for (int i = 0; i < 4; ++i) world.write_to(4);
  CHECK(world.transport.sent.size() == 5);
  world.timers.advance(1s);
  CHECK(world.transport.sent.size() == 7);
  world.timers.advance(1s);
  CHECK(world.transport.sent.size() == 8);
  CHECK(world.ended == 5);  // a timeout begins when its request leaves
  world.timers.advance(2s);
  CHECK(world.ended == 8);
}

}  // namespace
}  // namespace coterie::site_link_test
