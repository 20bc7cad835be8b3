#include "node/shard/shard.h"

#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <string>

#include "base/limits.h"
#include "storage/records/record.h"
#include "tests/unit/node/shard/shard_world.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

/// Returns a key that node 1 does not own.
std::string foreign_key(const ShardWorld& world) {
  for (int i = 0;; ++i) {
    std::string text = "key" + std::to_string(i);
    const auto partition = world.epoch->partition(world.epoch->token(BucketId{1}, text));
    if (!world.epoch->owns(node_id(1), partition)) return text;
  }
}

/// Returns a key whose partition is in this shard, if each node has two shards.
std::string key_of_shard(const ShardWorld& world, std::uint32_t shard) {
  for (int i = 0;; ++i) {
    std::string text = "key" + std::to_string(i);
    const auto partition = world.epoch->partition(world.epoch->token(BucketId{1}, text));
    if (partition.value % 2 == shard) return text;
  }
}

/// Returns a record with three concurrent values. One frame is too small for all of them.
Bytes large_record(BytesView key) {
  const Bytes value(limits::frame_bytes / 3, 'v');
  Record record;
  for (std::uint64_t actor = 1; actor <= 3; ++actor) {
    const Dot dot{.actor = ActorId{actor}, .sequence = 1};
    record.context.add(dot);
    record.siblings.push_back({.dot = dot, .timestamp = Timestamp{actor}, .value = value});
  }
  return encode_record(key, record);
}

void keep(ShardWorld& world, const Bytes& key, const Bytes& record) {
  Write write{.space = Space::records, .key = key, .value = record};
  REQUIRE(world.store.append(std::span(&write, 1)));
  world.store.sync();
}

}  // namespace

TEST_CASE("the client door takes no replica's requests") {
  ShardWorld world;
  const Bytes key = world.key("a");
  const Bytes record = encode_record(key, Record{});
  world.hear(ShardWorld::client,
             wire::ReplicaWrite{.scope = world.scope(key), .key = key, .record = record});
  const auto answers = world.take(ShardWorld::client);
  REQUIRE(answers.size() == 1);
  CHECK(ShardWorld::error(answers[0]) == ErrorCode::refused);
  CHECK(world.store.last() == LogPosition{});
  world.hear(ShardWorld::peer,
             wire::ReplicaWrite{.scope = world.scope(key), .key = key, .record = record});
  CHECK(world.store.last() == LogPosition{1});
}

TEST_CASE("a link that another node answers is left at once, and the put goes to the next owner") {
  ShardWorld world(5);
  const std::string key = foreign_key(world);
  const std::size_t connections = world.shard.status().connections;
  world.hear(ShardWorld::client, ShardWorld::put(key, "value"));
  REQUIRE(world.transport.dialled.size() == 1);
  const ConnectionId link{NotingTransport::first_dialled};
  world.shard.on_open(link, wire::Hello{.role = wire::Role::peer, .node = node_id(77)});
  REQUIRE(world.transport.dialled.size() == 2);
  const auto moved = world.take(ConnectionId{NotingTransport::first_dialled + 1});
  REQUIRE(moved.size() == 1);
  CHECK(ShardWorld::kind(moved[0]) == wire::Kind::put);
  CHECK(world.take(ShardWorld::client).empty());
  CHECK(world.shard.status().connections == connections);
}

TEST_CASE("a lost link ends no request that went over another one to the same node") {
  ShardWorld world;
  auto view = std::make_shared<RingView>(*world.view());
  for (PeerView& peer : view->peers) peer.meta.shards = 2;
  world.shard.set_view(view);
  for (const std::uint32_t shard : {0U, 1U}) {
    const std::string key = key_of_shard(world, shard);
    const auto partition = world.epoch->partition(world.epoch->token(BucketId{1}, key));
    const wire::Scan scan{.bucket = BucketId{1}, .partition = partition, .partition_key = key};
    world.hear(ShardWorld::client, ShardWorld::put(key, "value", shard + 1), 10 + shard);
    world.hear(ShardWorld::client, ShardWorld::get(key), 20 + shard);
    world.hear(ShardWorld::client, scan, 30 + shard);
  }
  world.store.sync();
  REQUIRE(world.transport.dialled.size() == 4);
  REQUIRE(world.take(ShardWorld::client).empty());
  for (std::uint64_t dial = 1; dial <= 4; ++dial) {
    if (world.transport.dialled[dial - 1].second == ShardIndex{1}) continue;
    world.shard.on_closed(NotingTransport::link(dial), {});
  }
  std::map<std::uint64_t, std::optional<ErrorCode>> answers;
  for (const Bytes& frame : world.take(ShardWorld::client)) {
    answers[wire::decode_header(frame)->request_id] = ShardWorld::error(frame);
  }
  CHECK(answers ==
        std::map<std::uint64_t, std::optional<ErrorCode>>{{10, ErrorCode::unknown_outcome},
                                                          {20, ErrorCode::unavailable},
                                                          {30, ErrorCode::unavailable}});
}

TEST_CASE("what is too large for a frame is answered by an error, to clients and to nodes") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  keep(world, key, large_record(key));
  world.hear(ShardWorld::client, ShardWorld::get("a"));
  world.hear(ShardWorld::peer, wire::ReplicaRead{.scope = world.scope(key), .key = key});
  for (const auto connection : {ShardWorld::client, ShardWorld::peer}) {
    const auto answers = world.take(connection);
    REQUIRE(answers.size() == 1);
    CHECK(ShardWorld::error(answers[0]) == ErrorCode::too_large);
  }
}

TEST_CASE("a shard that is short of memory refuses a large record, but sends its digest") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  keep(world, key, large_record(key));
  world.is_short_of_memory = true;
  const auto error_of_read = [&](bool digest_only) {
    world.hear(
        ShardWorld::peer,
        wire::ReplicaRead{.scope = world.scope(key), .key = key, .digest_only = digest_only});
    return ShardWorld::error(world.take(ShardWorld::peer).at(0));
  };
  CHECK(error_of_read(false) == ErrorCode::overloaded);
  CHECK(error_of_read(true) == std::nullopt);
}

TEST_CASE("a record that is too large for a frame is not sent to other owners") {
  ShardWorld world;
  const Bytes key = world.key("a");
  keep(world, key, large_record(key));
  world.hear(ShardWorld::client, ShardWorld::get("a"));
  REQUIRE(world.transport.dialled.size() == 1);
  const ConnectionId link{NotingTransport::first_dialled};
  const NodeId asked = node_id(world.transport.dialled[0].first.port - 7000U);
  world.shard.on_open(link, wire::Hello{.role = wire::Role::peer, .node = asked});
  const auto questions = world.take(link);
  REQUIRE(questions.size() == 1);
  const auto id = wire::decode_header(questions[0].substr(0, wire::header_bytes))->request_id;
  // The other owner lacks the record. The read would have to send it there first, but it is too
  // large for a frame.
  world.hear(link, wire::ReplicaReadReply{}, id);
  CHECK(world.take(link).empty());
  const auto answers = world.take(ShardWorld::client);
  REQUIRE(answers.size() == 1);
  CHECK(ShardWorld::error(answers[0]) == ErrorCode::too_large);
}

TEST_CASE("a connection that cannot take its answer is closed") {
  ShardWorld world;
  world.transport.full = {ShardWorld::client};
  world.hear(ShardWorld::client, wire::RingRequest{});
  CHECK(world.transport.closed == std::vector{ShardWorld::client});
  world.transport.full = {ShardWorld::peer};
  const Bytes key = world.key("a");
  world.hear(ShardWorld::peer, wire::ReplicaRead{.scope = world.scope(key), .key = key});
  CHECK(world.transport.closed == std::vector{ShardWorld::client, ShardWorld::peer});
}

TEST_CASE("once clients leave too much unread, who leaves most is closed") {
  ShardWorld world(1);
  constexpr ConnectionId little{11};
  constexpr ConnectionId much{12};
  for (const auto connection : {little, much}) {
    world.shard.on_open(connection, wire::Hello{.role = wire::Role::client});
  }
  const Bytes key = world.key("a");
  const Bytes value(limits::unread_look_bytes / 4, 'v');
  const Dot dot{.actor = ActorId{1}, .sequence = 1};
  Record record;
  record.context.add(dot);
  record.siblings.push_back({.dot = dot, .timestamp = Timestamp{1}, .value = value});
  keep(world, key, encode_record(key, record));
  const auto answer = [&](int times) {
    for (int i = 0; i < times; ++i) world.hear(ShardWorld::client, ShardWorld::get("a"));
    CHECK(world.take(ShardWorld::client).size() == static_cast<std::size_t>(times));
  };
  world.transport.queued = {{ShardWorld::peer, limits::unread_bytes_a_shard},
                            {little, limits::unread_bytes_a_shard / 4},
                            {much, limits::unread_bytes_a_shard / 4 * 3}};
  answer(4);
  CHECK(world.transport.closed.empty());
  ++world.transport.queued[little];
  answer(3);
  CHECK(world.transport.closed.empty());  // the shard checks only now and then
  answer(1);
  CHECK(world.transport.closed == std::vector{much});
  CHECK(world.shard.status().clients_cut_off == 1);
  answer(8);
  CHECK(world.transport.closed.size() == 1);
}

TEST_CASE("a shard whose store has stopped answers nothing that rests on it, and keeps nothing") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  world.hear(ShardWorld::client, ShardWorld::put("a", "value"));
  CHECK(world.take(ShardWorld::client).empty());
  world.hear(ShardWorld::peer, wire::ReplicaRead{.scope = world.scope(key), .key = key});
  CHECK(world.shard.status().waiting_for_log == 2);
  world.store.set_state(StoreState::stopped, "a sync failed");
  CHECK(world.shard.status().waiting_for_log == 0);
  world.hear(ShardWorld::peer, wire::ReplicaRead{.scope = world.scope(key), .key = key});
  world.hear(ShardWorld::peer, wire::ReplicaScan{.scope = world.scope(key)});
  const auto answers = world.take(ShardWorld::peer);
  REQUIRE(answers.size() == 2);
  for (const auto& answer : answers) CHECK(ShardWorld::error(answer) == ErrorCode::unavailable);
  world.hear(ShardWorld::client, ShardWorld::put("b", "value", 2));
  const auto refused = world.take(ShardWorld::client);
  REQUIRE(refused.size() == 1);
  CHECK(ShardWorld::error(refused[0]) == ErrorCode::unavailable);
  CHECK(world.shard.status().waiting_for_log == 0);
}

TEST_CASE("a node's request that waited beyond its deadline is not done") {
  ShardWorld world;
  const Bytes key = world.key("a");
  const Bytes record = encode_record(key, Record{});
  const wire::ReplicaWrite write{.scope = world.scope(key), .key = key, .record = record};
  world.turns.waited = 20ms;
  world.receive(ShardWorld::peer, wire::encode(write, {.request_id = 1, .deadline_ms = 20}));
  CHECK(world.store.last() == LogPosition{});
  CHECK(world.take(ShardWorld::peer).empty());
  CHECK(world.shard.status().expired == 1);
  world.receive(ShardWorld::peer, wire::encode(write, {.request_id = 2, .deadline_ms = 21}));
  CHECK(world.store.last() == LogPosition{1});
  world.turns.waited = 1h;  // without a deadline, no waiting time is too long
  const Bytes other = world.key("b");
  world.hear(ShardWorld::peer, wire::ReplicaRead{.scope = world.scope(other), .key = other});
  CHECK(world.take(ShardWorld::peer).size() == 1);
}

TEST_CASE("a client's request that waited beyond its deadline is not begun") {
  ShardWorld world(1);
  world.turns.waited = 30ms;
  for (const std::uint32_t deadline_ms : {30U, 31U}) {
    world.receive(ShardWorld::client, wire::encode(ShardWorld::put("a", "value"),
                                                   {.request_id = 1, .deadline_ms = deadline_ms}));
  }
  const auto answers = world.take(ShardWorld::client);
  REQUIRE(answers.size() == 1);
  CHECK(ShardWorld::error(answers[0]) == ErrorCode::expired);
  CHECK(world.store.last() == LogPosition{1});
}

TEST_CASE("requests that wait behind others of their turn are refused once that goes on") {
  ShardWorld world(1);
  world.turns.waited_at_most = 90ms;
  std::size_t refused = 0;
  for (int turn = 0; turn < 10; ++turn) {
    for (const Duration waited : {0ms, 80ms}) {
      world.turns.waited = waited;
      world.hear(ShardWorld::client, ShardWorld::get("a"));
    }
    world.timers.advance(50ms);
    for (const auto& answer : world.take(ShardWorld::client)) {
      if (ShardWorld::error(answer) == ErrorCode::overloaded) ++refused;
    }
  }
  CHECK(refused >= 6);
  CHECK(refused <= 10);  // only requests that had waited for 80 ms were refused
  CHECK(world.shard.status().refused == refused);
}

TEST_CASE("a request for another shard is admitted where it came in, and answered there") {
  ShardWorld world(1, 2);
  const std::string elsewhere = key_of_shard(world, 1);
  for (std::uint64_t id = 1; id <= limits::in_flight_requests_a_connection + 1; ++id) {
    world.hear(ShardWorld::client, ShardWorld::put(elsewhere, "value", id), id);
  }
  CHECK(world.mesh.passed.size() == limits::in_flight_requests_a_connection);
  auto answers = world.take(ShardWorld::client);
  REQUIRE(answers.size() == 1);
  CHECK(ShardWorld::error(answers[0]) == ErrorCode::overloaded);

  SUBCASE("an answer comes back once") {
    const auto client = world.mesh.passed[4].client;
    for (int i = 0; i < 2; ++i) {
      world.shard.on_passed_answer(client, {wire::encode(wire::PutReply{.siblings = 1}, {})});
    }
    answers = world.take(ShardWorld::client);
    REQUIRE(answers.size() == 1);
    CHECK(wire::decode_header(answers[0])->request_id == 5);
    world.hear(ShardWorld::client, ShardWorld::put(elsewhere, "value", 9999));
    CHECK(world.mesh.passed.size() == limits::in_flight_requests_a_connection + 1);
  }
  SUBCASE("or its time is over") {
    world.timers.advance(limits::request_deadline_default + 1s);
    answers = world.take(ShardWorld::client);
    CHECK(answers.size() == limits::in_flight_requests_a_connection);
    CHECK(ShardWorld::error(answers[0]) == ErrorCode::unknown_outcome);
    world.shard.on_passed_answer(world.mesh.passed[4].client, {wire::encode(wire::PutReply{}, {})});
    CHECK(world.take(ShardWorld::client).empty());
  }
}

TEST_CASE("a request that waited for its shard beyond its deadline is not begun") {
  ShardWorld world(1);
  const PassedRequest request{
      .from = ShardIndex{5},
      .client = coordinator::ClientHandle{77},
      .call = {.deadline_ms = 100, .arrived = {world.clock.now(), world.clock.now()}},
      .request = service::OwnedRequest(ShardWorld::put("a", "value"))};
  world.clock.time += 100ms;
  world.shard.on_passed(request);
  REQUIRE(world.mesh.answered.size() == 1);
  CHECK(world.mesh.answered[0].first == coordinator::ClientHandle{77});
  CHECK(ShardWorld::error(world.mesh.answered[0].second.bytes) == ErrorCode::expired);
  CHECK(world.store.last() == LogPosition{});
}

TEST_CASE("while checkpoints are behind clients' puts are refused, and later replicas' writes") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  const Bytes record = encode_record(key, Record{});
  const wire::ReplicaWrite write{.scope = world.scope(key), .key = key, .record = record};
  world.store.set_backlog(Backlog::clients_wait);
  world.hear(ShardWorld::client, ShardWorld::put("a", "value"));
  CHECK(ShardWorld::error(world.take(ShardWorld::client).at(0)) == ErrorCode::overloaded);
  world.hear(ShardWorld::peer, write);
  CHECK(world.store.last() == LogPosition{1});
  world.store.set_backlog(Backlog::replicas_wait);
  world.hear(ShardWorld::peer, write);
  const auto answers = world.take(ShardWorld::peer);
  REQUIRE(answers.size() == 1);
  const Bytes body = answers[0].substr(wire::header_bytes);
  const auto refusal = wire::decode<wire::ErrorReply>(body);
  REQUIRE(refusal);
  CHECK(refusal->code == ErrorCode::overloaded);
  CHECK(refusal->retry_after_ms > 0);
  CHECK(world.store.last() == LogPosition{1});
  world.hear(ShardWorld::peer, wire::ReplicaRead{.scope = world.scope(key), .key = key});
  CHECK(world.shard.status().waiting_for_log == 2);  // reads are still served
}

TEST_CASE("a shard that stops says so, answers what is in progress, and waits for its clients") {
  ShardWorld world(1);
  world.hear(ShardWorld::client, ShardWorld::put("a", "value"));
  bool is_drained = false;
  world.shard.drain([&] { is_drained = true; });
  for (const auto connection : {ShardWorld::client, ShardWorld::peer}) {
    const auto said = world.take(connection);
    REQUIRE(said.size() == 1);
    CHECK(ShardWorld::kind(said[0]) == wire::Kind::go_away);
  }
  SUBCASE("until they hang up") {
    world.timers.advance(1s);
    CHECK_FALSE(is_drained);
    // Clients may have sent requests before they heard that the shard stops. These are still
    // served.
    world.hear(ShardWorld::client, ShardWorld::put("b", "value", 2));
    world.store.sync();
    CHECK(world.take(ShardWorld::client).size() == 2);
    world.timers.advance(100ms);
    CHECK_FALSE(is_drained);
    world.shard.on_closed(ShardWorld::client, {});
    world.timers.advance(20ms);
    CHECK(is_drained);
  }
  SUBCASE("but not for ever") {
    world.timers.advance(limits::drain_most - 1ms);
    CHECK_FALSE(is_drained);
    world.timers.advance(20ms);
    CHECK(is_drained);
  }
  SUBCASE("and tells whoever comes late") {
    const ConnectionId late{3};
    world.shard.on_open(late, wire::Hello{.role = wire::Role::client});
    REQUIRE(world.take(late).size() == 1);
  }
}
