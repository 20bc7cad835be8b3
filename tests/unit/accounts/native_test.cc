// Tests of a shard with a NativeGuard.

#include <doctest/doctest.h>

#include "base/wire/batch.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"
#include "base/wire/file_index.h"
#include "node/coordinator/reads/scan_range.h"
#include "node/eviction/function.h"
#include "node/ports/native/native_guard.h"
#include "node/ports/redis/redis_port.h"
#include "node/ports/s3/index/function.h"
#include "node/ports/s3/native_writes.h"
#include "node/registers/transactions/rpcs.h"
#include "ring/file_store.h"
#include "tests/unit/accounts/bench.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::accounts::test {
namespace {

constexpr ConnectionId guest{20};
constexpr BucketId locks{3};
constexpr BucketId system_id{4};

/// Returns the functions that node/main.cc hands in.
const std::vector<registers::Function>& port_functions() {
  static const auto functions = [] {
    std::vector all{s3::index_function(), eviction::register_function()};
    for (const auto& function : redis::register_functions()) all.push_back(function);
    return all;
  }();
  return functions;
}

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
                           [this]() -> const Epoch& { return *world.epoch; }, port_functions()}));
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

/// The callers of register functions. Each may do all that the ones before it may do.
enum class Rank : std::uint8_t { reader, key_writer, bucket_writer, administrator, node };

struct FunctionRights {
  std::string_view name;
  Rank least = Rank::node;
  bool may_use_files = false;
  registers::Function::Pacing pacing = registers::Function::Pacing::paced;
  Bytes arguments = {};
};

std::vector<FunctionRights> rights_of_functions() {
  using enum Rank;
  using enum registers::Function::Pacing;
  const wire::Batch reading{{wire::Step{}}};
  const wire::Batch writing{{wire::Step{.action = wire::Action::put}}};
  std::vector<FunctionRights> rows = {
      {"range", reader, true},
      {"remove_range", key_writer},
      {"batch", reader, true, paced, wire::encode(reading)},
      {"batch", key_writer, false, paced, wire::encode(writing)},
      {"batch", key_writer, false, paced, "malformed"},
      {"transact", reader, false, paced, wire::encode(wire::Transact{{"w:1"}, reading})},
      {"transact", key_writer, false, paced, wire::encode(wire::Transact{{"w:1"}, writing})},
      {"transact", bucket_writer, false, paced, wire::encode(wire::Transact{{"x"}, writing})},
      {"transact", key_writer, false, paced, "malformed"},
      {"goodbye", key_writer, true},
      {"redis", bucket_writer},
      {"redis-catalog", administrator},
      {"backup", administrator, true},
      {"restore", administrator},
      {"s3", administrator},
      {"evict", administrator, false, unseen},
      {"unknown", administrator}};
  for (const char* rpc :
       {"transaction.lock", "transaction.look", "transaction.recheck", "transaction.pages",
        "transaction.unlock", "transaction.settle", "transaction.large_lock", "transaction.renew",
        "transaction.store", "transaction.commit", "transaction.unknown"}) {
    rows.push_back({rpc, node, false, unpaced});
  }
  return rows;
}

TEST_CASE("each register function needs its right") {
  for (const Rank rank :
       {Rank::reader, Rank::key_writer, Rank::bucket_writer, Rank::administrator}) {
    NativeBench bench;
    if (rank == Rank::reader) bench.grant({{Role::read, Scope::bucket, "locks", ""}});
    if (rank == Rank::bucket_writer) bench.grant({{Role::write, Scope::bucket, "locks", ""}});
    if (rank == Rank::administrator) bench.grant({{Role::admin}});
    bench.log_in();
    std::uint64_t number = 0;
    for (const FunctionRights& row : rights_of_functions()) {
      CAPTURE(number);
      const std::string outcome = bench.outcome(wire::Apply{.id = {1, ++number},
                                                            .key = {locks, "w:1", {}},
                                                            .function = row.name,
                                                            .arguments = row.arguments});
      const char* refusal = rank == Rank::administrator ? "invalid_argument" : "forbidden";
      CHECK((outcome == refusal) == (rank < row.least));
    }
  }
}

TEST_CASE("the file store and eviction treat each register function as its row says") {
  const auto rows = rights_of_functions();
  for (const FunctionRights& row : rows) {
    const std::string function_name(row.name);
    CAPTURE(function_name);
    const auto& function = registers::describe_function(row.name, port_functions());
    const wire::Apply apply{
        .key = {locks, "photos", {}}, .function = row.name, .arguments = row.arguments};
    CHECK(s3::file_rules().apply(apply, function).has_value() == row.may_use_files);
    CHECK(function.pacing == row.pacing);
    CHECK((function.right == registers::Function::Right::node) == (row.least == Rank::node));
    CHECK(function.is_restore == (row.name == "restore"));
    CHECK(function.ends_caller == (row.name == "goodbye"));
    CHECK((function.form == registers::Function::Form::lock) == (row.name == "transaction.lock"));
  }
  for (const auto table : {std::span(port_functions()), registers::rpc_functions()}) {
    for (const auto& function : table)
      CHECK(std::ranges::count(rows, function.name, &FunctionRights::name) > 0);
  }
}

TEST_CASE("native clients change the file store only to hold it, or to restore a bucket") {
  const service::FileRules rules = s3::file_rules();
  const auto served_as = [&](BytesView function, BytesView key, const Bytes& arguments) {
    const auto taken =
        rules.apply({.key = {locks, key, {}}, .function = function, .arguments = arguments},
                    registers::describe_function(function, {}));
    return taken ? std::string(taken->function) : std::string("refused");
  };
  const auto step = [](BytesView sort_key, wire::Action action) {
    return wire::encode(wire::Batch{{wire::Step{.sort_key = sort_key, .action = action}}});
  };
  CHECK(served_as("batch", catalog_key, step("h1", wire::Action::put)) == "batch");
  CHECK(served_as("batch", catalog_key, step(catalog_spare_key, wire::Action::put)) == "batch");
  CHECK(served_as("batch", catalog_key, step("h1", wire::Action::clear)) == "refused");
  CHECK(served_as("batch", catalog_key, step("b1", wire::Action::put)) == "refused");
  CHECK(served_as("batch", "photos", step("h1", wire::Action::put)) == "refused");
  const Bytes request = file_restore::encode({});
  CHECK(served_as("restore", "photos", request) == "s3");
  CHECK(served_as("restore", catalog_key, request) == "refused");
  CHECK(served_as("s3", "photos", request) == "refused");
  wire::Put put;
  CHECK_FALSE(rules.put(put).has_value());
  put.context = file_restore::block_mark;
  CHECK(rules.put(put).value().context.empty());
  put.is_delete = true;
  CHECK_FALSE(rules.put(put).has_value());
}

TEST_CASE_FIXTURE(NativeBench, "the cursor of a scan names no key of another bucket") {
  grant({{Role::admin}});
  log_in();
  const PartitionId partition = world.scope(world.key("secret0")).partition;
  // A scan reads only the slices in which its bucket has a record, so all keys share one slice.
  const auto token_of = [](const Bytes& key) { return ByteReader(key).u64_sorted(); };
  const auto slice_of = [&](const Bytes& key) { return token_of(key) >> 52; };
  const std::uint64_t slice = slice_of(world.key("secret0"));
  int own = 0;
  while (token_of(world.key(std::to_string(own), 2)) >> 46 != (slice << 6 | 63)) ++own;  // the last
  const Bytes own_key = std::to_string(own);
  wire::Put own_put = ShardWorld::put(own_key, "v", 9);
  own_put.key.bucket = BucketId{2};
  REQUIRE(outcome(own_put) == "served");
  for (std::uint64_t i = 0, written = 0; written < 8; ++i) {
    const Bytes key = "secret" + std::to_string(i);
    if (slice_of(world.key(key)) != slice) continue;
    // The values are so large that one page cannot pass all of them.
    REQUIRE(outcome(ShardWorld::put(key, Bytes(900'000, 'v'), ++written)) == "served");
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
    const auto page = wire::decode<wire::ScanReply>(body).value();
    if (pages == 0) CHECK(page.entries.empty());  // it has ended among the secrets
    cursor = page.cursor;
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
