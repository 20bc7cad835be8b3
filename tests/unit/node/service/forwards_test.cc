#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/wire/feature_bits.h"
#include "tests/unit/node/shard/shard_world.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

/// Node 1 of five, which passes a request on to the owners of the key. It does not own the key
/// itself.
struct Asked : ShardWorld {
  Asked() : ShardWorld(5) {
    for (int i = 0; i < 1000 && text.empty(); ++i) {
      const std::string candidate = "key-" + std::to_string(i);
      const auto partition = epoch->partition(epoch->token(BucketId{1}, candidate));
      if (!epoch->owns(node_id(1), partition)) text = candidate;
    }
    // The first request only makes the node dial the owners. Later requests find open connections.
    hear(client, put(text, "value", 99));
    const auto partition = epoch->partition(epoch->token(BucketId{1}, text));
    for (const NodeId owner : epoch->owners(partition)) {
      const auto link = link_to(owner.low);
      if (link == ConnectionId{}) continue;
      shard.on_open(link, wire::Hello{.role = wire::Role::peer, .node = owner});
    }
  }

  struct Sent {
    ConnectionId to;
    std::uint64_t id = 0;
  };
  /// Returns the puts that node 1 has passed on since the last call.
  std::vector<Sent> passed_on() {
    std::vector<Sent> out;
    for (std::size_t i = 0; i < transport.dialled.size(); ++i) {
      const ConnectionId link{NotingTransport::first_dialled + i};
      for (const auto& frame : take(link)) {
        if (kind(frame) != wire::Kind::put) continue;
        out.push_back({.to = link, .id = wire::decode_header(frame)->request_id});
      }
    }
    return out;
  }
  void answer(const Sent& sent, ErrorCode code) {
    hear(sent.to, wire::ErrorReply{.code = code, .message = "no"}, sent.id);
    // The refusal may have made node 1 dial other owners. Their hellos arrive now.
    for (std::size_t i = 0; i < transport.dialled.size(); ++i) {
      const auto port = transport.dialled[i].first.port;
      shard.on_open(ConnectionId{NotingTransport::first_dialled + i},
                    wire::Hello{.role = wire::Role::peer, .node = node_id(port - 7000U)});
    }
  }

  std::string text;
};

/// Node 1 of five, which has forwarded a change of a register to the first owner.
struct ForwardedChange : ShardWorld {
  explicit ForwardedChange(std::uint64_t features = wire::own_features) : ShardWorld(5) {
    EpochContents contents = epoch->contents();
    contents.buckets[0].kind = BucketKind::linearizable;
    epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
    auto seen = std::make_shared<RingView>(*view());
    for (PeerView& each : seen->peers) each.meta.features = features;
    shard.set_view(seen);
    std::string key = "key";
    while (epoch->owns(node_id(1), epoch->partition(epoch->token(BucketId{1}, key)))) key += "y";
    hear(client, wire::Apply{.id = {.high = 1, .low = 1},
                             .key = {.bucket = BucketId{1}, .partition_key = key, .sort_key = {}},
                             .function = "batch"});
  }

  struct Try {
    ConnectionId to;
    std::uint64_t id = 0;
    std::uint32_t age_ms = 0;
  };
  [[nodiscard]] std::vector<Try> tries() const {
    std::vector<Try> out;
    for (const auto& [to, frame] : transport.sent) {
      if (kind(frame) != wire::Kind::apply) continue;
      const Bytes body = frame.substr(wire::header_bytes);
      out.push_back(
          {to, wire::decode_header(frame)->request_id, wire::decode<wire::Apply>(body)->age_ms});
    }
    return out;
  }
};

}  // namespace

TEST_CASE("a put that its owner refuses, not executed, is passed on to another owner") {
  Asked world;
  (void)world.passed_on();
  world.hear(ShardWorld::client, ShardWorld::put(world.text, "value", 5));
  std::vector<ConnectionId> asked;
  for (int owner = 0; owner < 3; ++owner) {
    const auto sent = world.passed_on();
    REQUIRE(sent.size() == 1);
    CHECK(std::ranges::count(asked, sent[0].to) == 0);
    asked.push_back(sent[0].to);
    CHECK(world.take(ShardWorld::client).empty());
    world.answer(sent[0], ErrorCode::unavailable);
  }
  CHECK(world.passed_on().empty());
  const auto told = world.take(ShardWorld::client);
  REQUIRE(told.size() == 1);
  CHECK(ShardWorld::error(told[0]) == ErrorCode::unavailable);
  // All owners have refused the put without executing it, so the client's next try may go to any of
  // them.
  world.hear(ShardWorld::client, ShardWorld::put(world.text, "value", 5));
  const auto again = world.passed_on();
  REQUIRE(again.size() == 1);
  CHECK(again[0].to == asked[0]);
}

TEST_CASE("one that was tried before stays with the owner that may have executed it") {
  Asked world;
  (void)world.passed_on();
  world.hear(ShardWorld::client, ShardWorld::put(world.text, "value", 5));
  world.hear(ShardWorld::client, ShardWorld::put(world.text, "value", 5));
  const auto sent = world.passed_on();
  REQUIRE(sent.size() == 2);
  CHECK(sent[0].to == sent[1].to);
  world.answer(sent[0], ErrorCode::unavailable);
  CHECK(world.passed_on().empty());
  CHECK(world.take(ShardWorld::client).size() == 1);
}

TEST_CASE("what another owner would refuse, too, and what may have been executed, is answered") {
  for (const auto code :
       {ErrorCode::too_large, ErrorCode::overloaded, ErrorCode::unknown_outcome}) {
    Asked world;
    (void)world.passed_on();
    world.hear(ShardWorld::client, ShardWorld::put(world.text, "value", 5));
    const auto sent = world.passed_on();
    REQUIRE(sent.size() == 1);
    world.answer(sent[0], code);
    CHECK(world.passed_on().empty());
    const auto told = world.take(ShardWorld::client);
    REQUIRE(told.size() == 1);
    CHECK(ShardWorld::error(told[0]) == code);
  }
}

TEST_CASE("a put stays with a silent owner, and its late answer counts") {
  Asked world;
  const auto sent = world.passed_on();
  REQUIRE(sent.size() == 1);
  world.timers.advance(1s);
  CHECK(world.passed_on().empty());
  CHECK(world.take(ShardWorld::client).empty());
  world.hear(sent[0].to, wire::PutReply{}, sent[0].id);
  CHECK(ShardWorld::kind(world.take(ShardWorld::client).at(0)) == wire::Kind::put_reply);
}

TEST_CASE("a change leaves its owner as a retry, and only the retry's answer counts") {
  ForwardedChange world;
  SUBCASE("the owner is silent") {
    world.timers.advance(400ms);
  }
  SUBCASE("the connection is lost") {
    world.shard.on_closed(world.tries().at(0).to, {});
  }
  const auto tries = world.tries();
  REQUIRE(tries.size() == 2);
  CHECK(tries[0].to != tries[1].to);
  CHECK(tries[0].age_ms == 0);
  CHECK(tries[1].age_ms > 0);
  // The first try may have found a condition false that will be true for the retry.
  world.hear(tries[0].to, wire::ApplyReply{.revision = 1}, tries[0].id);
  CHECK(world.take(ShardWorld::client).empty());
  world.hear(tries[1].to, wire::ApplyReply{.revision = 2}, tries[1].id);
  CHECK(world.take(ShardWorld::client).size() == 1);
}

TEST_CASE("a change does not move to an older owner, which would let the client say goodbye") {
  ForwardedChange world(wire::own_features & ~wire::large_frames_feature);
  world.timers.advance(400ms);
  REQUIRE(world.tries().size() == 1);
  world.shard.on_closed(world.tries()[0].to, {});
  CHECK(world.tries().size() == 1);
  CHECK(ShardWorld::error(world.take(ShardWorld::client).at(0)) == ErrorCode::unknown_outcome);
}

TEST_CASE("a refusal of the retry does not say that the change was not executed") {
  ForwardedChange world;
  world.timers.advance(400ms);
  const auto retry = world.tries().at(1);
  world.hear(retry.to, wire::ErrorReply{.code = ErrorCode::overloaded}, retry.id);
  CHECK(ShardWorld::error(world.take(ShardWorld::client).at(0)) == ErrorCode::unknown_outcome);
}

TEST_CASE("if all owners are silent, a change waits for the last one") {
  ForwardedChange world;
  world.timers.advance(2s);
  const auto tries = world.tries();
  REQUIRE(tries.size() == 3);
  world.hear(tries[2].to, wire::ApplyReply{}, tries[2].id);
  CHECK(ShardWorld::kind(world.take(ShardWorld::client).at(0)) == wire::Kind::apply_reply);
}

TEST_CASE("a put goes to another owner if its connection never opened, and only then") {
  Asked world;
  (void)world.passed_on();
  world.hear(ShardWorld::client, ShardWorld::put(world.text, "value", 5));
  const auto first = world.passed_on();
  REQUIRE(first.size() == 1);
  const Error reset{.code = ErrorCode::closed, .message = "reset"};
  world.shard.on_closed(first[0].to, reset);
  CHECK(world.passed_on().empty());
  CHECK(ShardWorld::error(world.take(ShardWorld::client).back()) == ErrorCode::unknown_outcome);

  // The link to the next owner is still being dialled.
  world.hear(ShardWorld::client, ShardWorld::put(world.text, "value", 6));
  const auto second = world.passed_on();
  REQUIRE(second.size() == 1);
  world.shard.on_closed(second[0].to, reset);
  CHECK(world.take(ShardWorld::client).empty());
  const auto third = world.passed_on();
  REQUIRE(third.size() == 1);
  CHECK(third[0].to != second[0].to);
}
