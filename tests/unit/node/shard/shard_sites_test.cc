#include <doctest/doctest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/wire/batch.h"
#include "base/wire/peer_errors.h"
#include "base/wire/site_limits.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::shard_sites_test {
namespace {

using namespace std::chrono_literals;

/// Node 1 in the east. The nodes from 4 on are in the west.
struct EastShard : ShardWorld {
  explicit EastShard(std::shared_ptr<const Epoch> ring = epoch_of_two_sites())
      : ShardWorld(std::move(ring)) {
    timers.advance(1ms);  // lets the shard count the hints of earlier runs; there are none
  }

  void declare_dead(std::uint64_t from, std::uint64_t to) {
    auto seen = std::make_shared<RingView>(*view());
    for (std::uint64_t n = from; n <= to; ++n) seen->peers[n - 1].liveness = wire::Liveness::dead;
    shard.set_view(seen);
  }
  void write(std::uint8_t w) {
    wire::Put request = put("a", "value");
    request.w = {w};
    hear(client, request);
    store.sync();
  }
  /// Returns the request ids of the frames of one kind that went to a node.
  std::vector<std::uint64_t> sent(std::uint64_t node, wire::Kind wanted) {
    std::vector<std::uint64_t> out;
    for (const Bytes& frame : take(link_to(node))) {
      if (kind(frame) == wanted) out.push_back(wire::decode_header(frame)->request_id);
    }
    return out;
  }
  template <class Reply>
  void answer(std::uint64_t node, wire::Kind request, const Reply& reply) {
    const auto ids = sent(node, request);
    REQUIRE(ids.size() == 1);
    hear(link_to(node), reply, ids[0]);
  }
  /// Notes the relay that got the write, and the request id of each recipient.
  void find_relay() {
    for (std::uint64_t node = 4; node <= 6; ++node) {
      for (const Bytes& frame : take(link_to(node))) {
        if (kind(frame) == wire::Kind::ring) continue;
        const Bytes body = frame.substr(wire::header_bytes);
        const auto message = wire::decode<wire::Relay>(body);
        REQUIRE((message && relay == 0));
        relay = node;
        for (const wire::Recipient& each : message->recipients)
          ids[each.node.low] = each.request_id;
      }
    }
    REQUIRE(ids.size() == 3);
    for (const auto& [node, id] : ids) {
      if (node != relay) others.push_back(node);
    }
  }
  void hear_hinted(std::uint64_t owner) {
    const Bytes away = wire::encode_peer_error({.code = ErrorCode::unavailable}, {});
    hear(link_to(relay),
         wire::Relayed{.from = node_id(owner),
                       .is_hinted = true,
                       .refusal = BytesView(away).substr(wire::header_bytes)},
         ids[owner]);
  }
  std::vector<NodeId> hinted() const {
    std::vector<NodeId> out;
    for (const auto& each : shard.status().handoff.targets) out.push_back(each.target);
    return out;
  }
  bool is_answered(wire::Kind reply) {
    const auto frames = take(client);
    return frames.size() == 1 && kind(frames[0]) == reply;
  }

  std::uint64_t relay = 0;
  std::vector<std::uint64_t> others;
  std::map<std::uint64_t, std::uint64_t> ids;
};

/// A local put that the east has stored. The relay cannot reach others[0], and has a hint for it.
struct HintAtRelay : EastShard {
  HintAtRelay() {
    write(wire::Quorum::local);
    answer(2, wire::Kind::replica_write, wire::ReplicaWriteReply{});
    answer(3, wire::Kind::replica_write, wire::ReplicaWriteReply{});
    REQUIRE(is_answered(wire::Kind::put_reply));
    find_relay();
    hear_hinted(others[0]);
    hear(link_to(relay), wire::Relayed{.from = node_id(others[1])}, ids[others[1]]);
  }
};

TEST_CASE("the coordinator keeps no hint if the relay has the write and a hint") {
  HintAtRelay world;
  world.hear(world.link_to(world.relay), wire::ReplicaWriteReply{}, world.ids[world.relay]);
  CHECK(world.hinted().empty());
  CHECK_FALSE(world.shard.status().unconfirmed_since);
}

TEST_CASE("the coordinator keeps the hint if the relay has not stored the write") {
  HintAtRelay world;
  world.hear(world.link_to(world.relay), wire::ErrorReply{.code = ErrorCode::read_only},
             world.ids[world.relay]);
  const auto hinted = world.hinted();
  CHECK(hinted.size() == 2);
  CHECK(std::ranges::count(hinted, node_id(world.others[0])) == 1);
}

TEST_CASE("a relay keeps a hint for an owner of its site that it cannot reach") {
  EastShard writer;
  writer.write(wire::Quorum::local);
  const Bytes write = writer.take(writer.link_to(2)).at(0).substr(wire::header_bytes);

  EastShard world;
  world.declare_dead(3, 3);
  const wire::Relay relay{.recipients = {{node_id(1), 11}, {node_id(2), 12}, {node_id(3), 13}},
                          .write = write};
  world.receive(ShardWorld::peer, wire::encode(relay, wire::Kind::relay, {.deadline_ms = 1000}));
  CHECK(world.hinted() == std::vector{node_id(3)});
  world.answer(2, wire::Kind::replica_write, wire::ReplicaWriteReply{});
  std::map<std::uint64_t, bool> is_hinted;
  for (const Bytes& frame : world.take(ShardWorld::peer)) {
    if (ShardWorld::kind(frame) != wire::Kind::relayed) continue;
    const Bytes body = frame.substr(wire::header_bytes);
    is_hinted[wire::decode_header(frame)->request_id] =
        wire::decode<wire::Relayed>(body)->is_hinted;
  }
  CHECK(is_hinted == std::map<std::uint64_t, bool>{{12, false}, {13, true}});
}

TEST_CASE("a relay keeps no hint for a register, or while its own write waits for an epoch") {
  for (const bool is_register : {false, true}) {
    EpochContents contents = epoch_of_two_sites()->contents();
    if (is_register) contents.buckets[0].kind = BucketKind::linearizable;
    EastShard world(std::make_shared<const Epoch>(*Epoch::make(std::move(contents))));
    world.declare_dead(3, 3);
    const Bytes key = world.key("a");
    wire::ReplicaWrite write{.scope = world.scope(key), .key = key, .record = "record"};
    if (!is_register) ++write.scope.configuration.value;
    const Bytes body = wire::encode(write, {}).substr(wire::header_bytes);
    const wire::Relay relay{.recipients = {{node_id(1), 11}, {node_id(3), 13}}, .write = body};
    world.receive(ShardWorld::peer, wire::encode(relay, wire::Kind::relay, {.deadline_ms = 1000}));
    CHECK(world.hinted().empty());
    CHECK(std::ranges::count(world.take(ShardWorld::peer), wire::Kind::relayed,
                             &ShardWorld::kind) == 1);
  }
}

TEST_CASE("a put that needs each site goes directly to the neighbours of a lost relay") {
  EastShard world;
  world.write(wire::Quorum::each);
  world.answer(2, wire::Kind::replica_write, wire::ReplicaWriteReply{});
  world.find_relay();
  world.shard.on_closed(world.link_to(world.relay), {.code = ErrorCode::closed});
  world.answer(world.others[0], wire::Kind::replica_write, wire::ReplicaWriteReply{});
  CHECK(world.take(ShardWorld::client).empty());
  world.answer(world.others[1], wire::Kind::replica_write, wire::ReplicaWriteReply{});
  CHECK(world.is_answered(wire::Kind::put_reply));
}

TEST_CASE("a late hint of the relay does not count against an owner that was asked directly") {
  EastShard world;
  world.write(wire::Quorum::each);
  world.answer(2, wire::Kind::replica_write, wire::ReplicaWriteReply{});
  world.find_relay();
  for (int time = 0; time < 2; ++time) world.hear_hinted(world.others[0]);
  world.hear(world.link_to(world.relay), wire::ReplicaWriteReply{}, world.ids[world.relay]);
  world.answer(world.others[0], wire::Kind::replica_write, wire::ReplicaWriteReply{});
  CHECK(world.is_answered(wire::Kind::put_reply));
}

TEST_CASE("handoff leaves the hint for an owner that is away to a relay that has the write") {
  for (const bool is_stored : {true, false}) {
    EastShard world;
    world.declare_dead(4, 6);
    world.write(wire::Quorum::local);
    world.declare_dead(5, 6);
    world.timers.advance(1ms);
    world.shard.on_open(world.link_to(4), {.role = wire::Role::peer, .node = node_id(4)});
    world.timers.advance(100ms);
    world.find_relay();
    world.hear_hinted(5);
    CHECK(world.hinted().size() == 3);
    if (is_stored) {
      world.hear(world.link_to(4), wire::ReplicaWriteReply{}, world.ids[4]);
    } else {
      world.hear(world.link_to(4), wire::ErrorReply{.code = ErrorCode::read_only}, world.ids[4]);
    }
    world.hear_hinted(6);
    CHECK(world.hinted().size() == (is_stored ? 0 : 3));
  }
}

TEST_CASE("each unconfirmed change is given up in its own time") {
  HandClock clock;
  HandTimers timers(clock);
  std::vector<PartitionId> missed;
  UnconfirmedChanges changes(
      clock, timers, [&missed](PartitionId partition, Instant) { missed.push_back(partition); });
  changes.add(1, PartitionId{1}, "a");
  changes.add(9, PartitionId{2}, "b");
  changes.add(8, PartitionId{2}, "b");
  timers.advance(1s);
  changes.add(2, PartitionId{2}, "b");
  changes.confirm(8);  // and with it 9
  timers.advance(limits::change_confirmed_within - 1s);
  CHECK(missed == std::vector{PartitionId{1}});
  timers.advance(1s);
  CHECK(missed.size() == 2);
  CHECK(timers.waiting() == 0);
}

TEST_CASE("a change of a register is at risk until an owner in another site accepts it") {
  for (const bool is_cut : {false, true}) {
    EpochContents contents = epoch_of_two_sites(2)->contents();
    contents.buckets[0].kind = BucketKind::linearizable;
    EastShard world(std::make_shared<const Epoch>(*Epoch::make(std::move(contents))));
    wire::Batch batch;
    batch.steps.push_back({.action = wire::Action::put, .value = "value"});
    const Bytes arguments = wire::encode(batch);
    world.hear(ShardWorld::client, wire::Apply{.id = {.high = 1, .low = 1},
                                               .key = ShardWorld::get("a").key,
                                               .function = "batch",
                                               .arguments = arguments,
                                               .forwarded = true});
    const auto let_east_answer = [&world](wire::Kind request, const auto& reply) {
      world.store.sync();
      world.answer(2, request, reply);
      world.answer(3, request, reply);
    };
    let_east_answer(wire::Kind::register_prepare, wire::RegisterPrepareReply{.is_granted = true});
    let_east_answer(wire::Kind::replica_write, wire::ReplicaWriteReply{});
    CHECK(world.is_answered(wire::Kind::apply_reply));
    CHECK(world.shard.status().unconfirmed_since == world.clock.wall_now());
    world.answer(5, wire::Kind::replica_write, wire::ErrorReply{.code = ErrorCode::outbid});
    if (!is_cut) world.answer(4, wire::Kind::replica_write, wire::ReplicaWriteReply{});
    world.timers.advance(limits::change_confirmed_within);
    const WallTime sent = world.clock.wall_now() - limits::change_confirmed_within;
    CHECK(world.shard.status().unconfirmed_since == (is_cut ? std::optional(sent) : std::nullopt));
    CHECK(world.shard.status().handoff.needs_repair == (is_cut ? 2 : 0));
  }
}

}  // namespace
}  // namespace coterie::shard_sites_test
