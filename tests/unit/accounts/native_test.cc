// Tests of a shard with a NativeGuard.

#include <doctest/doctest.h>

#include "base/wire/batch.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"
#include "node/coordinator/reads/scan_range.h"
#include "node/native/native_guard.h"
#include "tests/unit/accounts/bench.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::accounts::test {
namespace {

constexpr ConnectionId guest{20};
constexpr BucketId locks{3};
constexpr BucketId system_id{4};

struct NativeBench : Bench {
  NativeBench() {
    EpochContents contents = world.epoch->contents();
    contents.number.number += 1;
    contents.buckets.push_back({.id = locks, .name = "locks", .kind = BucketKind::linearizable});
    contents.buckets.push_back(
        {.id = system_id, .name = Bytes(system_bucket_name), .kind = BucketKind::linearizable});
    world.epoch = std::make_shared<const Epoch>(*Epoch::make(contents));
    world.shard.set_view(world.view());
    Connections& connections = world.shard.connections();
    connections.set_guard(std::make_unique<NativeGuard>(
        NativeGuard::Parts{accounts, world.timers, mailbox, connections,
                           [this]() -> const Epoch& { return *world.epoch; }}));
    grant({{Role::write, Scope::cluster, "", "w:"}, {Role::read, Scope::bucket, "locks", "r:"}});
    world.shard.on_open(guest, {.features = wire::own_features});
  }
  void log_in(BytesView password = right_password) {
    world.hear(guest, wire::LogIn{"app", password});
    finish_log_in();
    REQUIRE(world.take(guest).size() == 1);
  }
  /// Returns the name of the error with which the shard answers at once, or "served".
  std::string outcome(const auto& message, ConnectionId from = guest) {
    world.hear(from, message);
    const auto answers = world.take(from);
    const auto error = answers.empty() ? std::nullopt : ShardWorld::error(answers[0]);
    return std::string(error ? name(*error) : "served");
  }
  std::string batch(BytesView key, wire::Step step, BucketId bucket = locks) {
    const Bytes steps = wire::encode(wire::Batch{{{}, step}});
    return outcome(wire::Apply{
        .id = {1, 1}, .key = {bucket, key, {}}, .function = "batch", .arguments = steps});
  }
  bool is_closed() {
    world.timers.advance(limits::accounts_look);
    return std::ranges::count(world.transport.closed, guest) > 0;
  }
  ShardWorld world;
};

TEST_CASE_FIXTURE(NativeBench, "a native client gets nothing before its log-in") {
  CHECK(outcome(wire::RingRequest{}) == "unauthenticated");
  wire::Get forwarded = ShardWorld::get("w:1");
  forwarded.forwarded = true;
  CHECK(outcome(forwarded) == "unauthenticated");
  CHECK(outcome(forwarded, ShardWorld::peer) == "served");
  constexpr ConnectionId older{21};
  world.shard.on_open(older, {});
  CHECK(outcome(wire::RingRequest{}, older) == "refused");
  CHECK_FALSE(is_closed());
  SUBCASE("too late") {
    clock.time += limits::log_in_time;
  }
  SUBCASE("a wrong password") {
    log_in("wrong");
  }
  SUBCASE("too many requests") {
    for (unsigned i = 2; i <= limits::log_in_requests; ++i) outcome(wire::RingRequest{});
  }
  SUBCASE("too many others") {
    for (std::uint64_t i = 0; i < limits::log_in_connections; ++i)
      world.shard.on_open(ConnectionId{5000 + i}, {});
  }
  SUBCASE("two passwords at once") {
    for (int i = 0; i < 2; ++i) outcome(wire::LogIn{"app", right_password});
    finish_log_in();
  }
  CHECK(is_closed());
}

TEST_CASE_FIXTURE(NativeBench, "native requests keep to their bucket and prefix") {
  log_in();
  CHECK(outcome(ShardWorld::put("w:1", "v")) == "served");
  CHECK(outcome(ShardWorld::put("w", "v")) == "forbidden");
  CHECK(outcome(ShardWorld::get("r:1")) == "forbidden");
  CHECK(outcome(wire::Scan{.bucket = BucketId{1}, .partition_key = "w:1"}) == "served");
  CHECK(outcome(wire::Scan{.bucket = BucketId{1}}) == "forbidden");
  CHECK(outcome(wire::Scan{.bucket = BucketId{1}, .partition_key = "w:1", .backup = "all"}) ==
        "forbidden");
  CHECK(batch("r:1", {.condition = wire::Condition::present}) == "served");
  CHECK(batch("x:1", {.condition = wire::Condition::present}) == "forbidden");
  CHECK(batch("r:1", {.action = wire::Action::expire}) == "forbidden");
  CHECK(batch("w:1", {.action = wire::Action::clear}) == "served");
  const auto transact = [this](BytesView home, BytesView read, BytesView written) {
    const Bytes steps =
        wire::encode(wire::Transact{{read, written}, {{{}, {.action = wire::Action::put}}}});
    return outcome(wire::Apply{
        .id = {1, 2}, .key = {locks, home, {}}, .function = "transact", .arguments = steps});
  };
  CHECK(transact("w:1", "r:1", "w:1") != "forbidden");
  CHECK(transact("w:1", "x:1", "w:1") == "forbidden");
  CHECK(transact("w:1", "w:1", "r:1") == "forbidden");
  CHECK(transact("r:1", "r:1", "w:1") == "forbidden");
  for (const char* function : {"redis", "backup", "transaction.lock", "transaction.unlock"}) {
    CHECK(outcome(wire::Apply{.key = {locks, "w:1", {}}, .function = function}) == "forbidden");
  }
  CHECK(outcome(wire::Broadcast{}) == "forbidden");
}

TEST_CASE_FIXTURE(
    NativeBench,
    "not even an administrator reaches the system bucket, or the steps of a transaction") {
  grant({{Role::admin}});
  log_in();
  CHECK(outcome(wire::Apply{.key = {locks, "k", {}}, .function = "transaction.look"}) ==
        "invalid_argument");
  CHECK(batch("users", {}, system_id) == "unknown_bucket");
  CHECK(outcome(wire::Scan{.bucket = system_id}) == "unknown_bucket");
  world.hear(guest, wire::RingRequest{});
  const Bytes ring = world.take(guest).at(0);
  CHECK(ring.contains("locks"));
  CHECK_FALSE(ring.contains(system_bucket_name));
}

TEST_CASE_FIXTURE(NativeBench, "the cursor of a scan names no key of another bucket") {
  grant({{Role::admin}});
  log_in();
  const PartitionId partition = world.scope(world.key("secret0")).partition;
  for (std::uint64_t i = 0, written = 0; written < 8; ++i) {
    const Bytes key = "secret" + std::to_string(i);
    if (world.scope(world.key(key)).partition != partition) continue;
    REQUIRE(outcome(ShardWorld::put(key, "v", ++written)) == "served");
  }
  Bytes cursor;
  int pages = 0;
  do {
    world.hear(guest, wire::Scan{.bucket = BucketId{2},
                                 .partition = partition,
                                 .cursor = cursor,
                                 .limit_records = 1,
                                 .r = {1}});
    world.store.sync();
    const Bytes body = world.take(guest).at(0).substr(wire::header_bytes);
    CHECK_FALSE(body.contains("secret"));
    cursor = wire::decode<wire::ScanReply>(body).value().cursor;
  } while (++pages < 10 && !cursor.empty());
  CHECK(pages > 1);
  CHECK(cursor.empty());

  // A client can make cursors by itself. The answers must not show on which side of a key they lie.
  const auto answer_after = [&](char last_byte) {
    Bytes guess = world.key("secret0");
    guess.back() = last_byte;
    cursor = coordinator::encode_cursor(range_of(partition, world.epoch->partitions()), guess);
    world.hear(guest, wire::Scan{.bucket = BucketId{2},
                                 .partition = partition,
                                 .cursor = cursor,
                                 .limit_records = 1,
                                 .r = {1}});
    return world.take(guest).at(0);
  };
  CHECK((answer_after('/') == answer_after('1')));
}

TEST_CASE_FIXTURE(NativeBench, "a lost right ends a watch, but not an idle connection") {
  log_in();
  grant({{Role::read, Scope::bucket, "locks", "r:"}});
  CHECK(outcome(ShardWorld::get("w:1")) == "forbidden");
  const Bytes read = wire::encode(wire::Batch{{wire::Step{}}});
  CHECK(outcome(wire::Apply{.key = {locks, "r:1", {}},
                            .function = "batch",
                            .arguments = read,
                            .until_revision = 9}) == "served");
  grant({{Role::write, Scope::bucket, "locks"}});
  CHECK(outcome(wire::RingRequest{}) == "served");
  CHECK(world.transport.closed.empty());
  grant({});
  CHECK(is_closed());
}

}  // namespace
}  // namespace coterie::accounts::test
