#include "node/service/local_client.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/limits.h"
#include "base/wire/batch.h"
#include "base/wire/feature_bits.h"
#include "node/service/local_client_limits.h"
#include "tests/unit/node/shard/shard_world.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

/// A shard with a local client. The outcome of the last request is kept as text.
struct LocalWorld : ShardWorld {
  explicit LocalWorld(std::size_t nodes = 1, std::uint16_t shards = 1)
      : ShardWorld(nodes, shards), local(shard.make_local_client("test", 77)) {}

  void write(std::string_view name, std::string_view value) {
    local->put(put(name, value), [this](const Result<wire::PutReply>& reply) {
      if (reply) outcome = "written";
      if (!reply) failure = reply.error().code;
    });
  }
  void read(std::string_view name) {
    local->get(get(name), [this](const Result<wire::GetReply>& reply) {
      if (reply) outcome = reply->siblings.empty() ? "absent" : reply->siblings[0].value;
      if (!reply) failure = reply.error().code;
    });
  }
  /// Lets the disk finish, and returns the outcome.
  std::string finish() {
    store.sync();
    timers.advance({});
    return std::exchange(outcome, "");
  }
  /// Makes all members as new as this node.
  void upgrade() {
    auto upgraded = std::make_shared<RingView>(*view());
    for (PeerView& each : upgraded->peers) each.meta.features = wire::own_features;
    shard.set_view(upgraded);
  }
  /// Answers the put that this node has forwarded with `error`, and returns that put's body.
  Bytes refuse_put(const wire::ErrorReply& error) {
    const auto sent = std::ranges::find_if(
        transport.sent, [](const auto& each) { return kind(each.second) == wire::Kind::put; });
    REQUIRE(sent != transport.sent.end());
    const auto [link, frame] = *sent;
    transport.sent.clear();
    hear(link, error, wire::decode_header(frame)->request_id);
    timers.advance(limits::local_put_window + 10ms);
    return frame.substr(wire::header_bytes);
  }
  void make_linearizable() {
    EpochContents contents = epoch->contents();
    contents.buckets[0].kind = BucketKind::linearizable;
    epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
    shard.set_view(view());
  }
  /// Runs `steps` on a register. The outcome is the value that the first step shows.
  void apply(BytesView name, const wire::Batch& steps) {
    const bool reads = steps.steps[0].action == wire::Step{}.action;
    local->apply(
        {.bucket = BucketId{1},
         .partition_key = Bytes(name),
         .function = "batch",
         .arguments = wire::encode(steps),
         .only_reads = reads,
         .is_plain_read = reads},
        [this](const Result<wire::ApplyReply>& reply) {
          outcome = reply ? "=" + Bytes(wire::decode_batch_reply(reply->result)->results[0].value)
                          : reply.error().message;
        });
  }
  /// Returns a key for which `fits` accepts the partition.
  std::string key_where(const auto& fits) const {
    for (int i = 0;; ++i) {
      std::string text = "key" + std::to_string(i);
      if (fits(epoch->partition(epoch->token(BucketId{1}, text)))) return text;
    }
  }

  std::unique_ptr<service::LocalClient> local;
  std::string outcome;
  std::optional<ErrorCode> failure;
};

}  // namespace

TEST_CASE("a local client writes, reads and scans, and is answered by a later event") {
  LocalWorld world;
  world.write("a", "value");
  CHECK(world.finish() == "written");
  world.read("a");
  CHECK(world.outcome.empty());
  CHECK(world.finish() == "value");
  world.local->scan({.bucket = BucketId{1}, .partition_key = "a"},
                    [&](const Result<wire::ScanReply>& page) {
                      const auto& entry = page.value().entries.at(0);
                      world.outcome = Bytes(entry.partition_key) + Bytes(entry.siblings[0].value);
                    });
  CHECK(world.finish() == "avalue");
}

TEST_CASE("a shard changes a key although other shards have used up the shared numbers") {
  LocalWorld world;
  world.make_linearizable();
  const auto shared = std::make_shared<service::ChangeNumbers>(1);
  for (std::size_t i = 0; i < limits::register_outcomes; ++i) (void)shared->take("hot");
  const auto first = std::exchange(world.local, world.shard.make_local_client("test", 78, shared));
  world.apply("hot", {.steps = {{.action = wire::Action::add, .amount = 1}}});
  std::string outcome;
  for (int step = 0; step < 10; ++step) outcome += world.finish();
  CHECK(outcome == "=1");
}

TEST_CASE("a request that waits for a change ends at once when its bucket is deleted") {
  LocalWorld world(1);
  const auto adopt = [&world](EpochContents contents) {
    ++contents.number.number;
    world.epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
    world.shard.set_view(world.view());
  };
  EpochContents next = world.epoch->contents();
  next.buckets.push_back(
      {.id = BucketId{3}, .name = "locks", .kind = BucketKind::linearizable, .r = 1, .w = 1});
  adopt(next);
  world.local->apply({.bucket = BucketId{3},
                      .partition_key = "k",
                      .function = "batch",
                      .arguments = wire::encode(wire::Batch{.steps = {wire::Step{}}}),
                      .only_reads = true,
                      .until_revision = 1},
                     [&world](const Result<wire::ApplyReply>& reply) {
                       world.outcome = reply ? "answered" : reply.error().message;
                     });
  CHECK(world.finish().empty());
  next = world.epoch->contents();
  next.buckets.pop_back();
  next.highest_deleted_bucket = BucketId{3};
  adopt(next);
  world.timers.advance(10ms);
  CHECK(world.finish() == "the bucket was deleted, emptied, or replaced by a restore");
}

TEST_CASE("a local request that waits keeps its bytes when the caller changes its own") {
  LocalWorld world;
  SUBCASE("for the disk") {
    world.store.set_cold(true);
  }
  SUBCASE("for a retry") {
    world.store.set_backlog(Backlog::clients_wait);
  }
  std::string name = "a";
  std::string value = "short";
  world.write(name, value);
  name = "b";
  value = "other";
  CHECK(world.finish().empty());
  world.store.set_cold(false);
  world.store.end_fetches();
  world.store.set_backlog(Backlog::none);
  world.timers.advance(1s);
  CHECK(world.finish() == "written");
  world.read("a");
  CHECK(world.finish() == "short");
}

TEST_CASE("a call waits for the cold pages of its register, and other calls pass it") {
  LocalWorld world;
  world.make_linearizable();
  const Bytes value(500, 'v');
  for (int i = 0; i < 400; ++i) {
    const Bytes name = std::to_string(1000 + i);
    world.apply("large",
                {.steps = {{.sort_key = name, .action = wire::Action::put, .value = value}}});
    for (int round = 0; round < 5; ++round) (void)world.finish();
  }
  world.store.set_cold(true);
  world.apply("large", {.steps = {{.sort_key = "1100"}}});
  world.store.end_fetches();
  CHECK(world.finish().empty());
  REQUIRE(world.store.wanted().size() == 1);
  CHECK(world.store.wanted()[0].key.starts_with(world.key("large")));
  CHECK(world.store.wanted()[0].key != world.key("large"));

  world.store.set_cold(false);
  world.apply("large", {.steps = {{.sort_key = "absent"}}});
  CHECK(world.finish() == "=");
  world.store.set_cold(true);
  while (!world.store.wanted().empty()) world.store.end_fetches();
  CHECK(world.finish() == "=" + value);

  // The steps of a call wait for their pages together: for the root, and for two levels below it.
  world.apply("large",
              {.steps = {{.sort_key = "1010"}, {.sort_key = "1150"}, {.sort_key = "1290"}}});
  for (int level = 0; level < 3; ++level) world.store.end_fetches();
  CHECK(world.finish() == "=" + value);
}

TEST_CASE("a local client gives up after its time for retries") {
  LocalWorld world;
  world.store.set_backlog(Backlog::clients_wait);
  world.write("a", "value");
  world.timers.advance(limits::local_retry_time - 1s);
  CHECK_FALSE(world.failure);
  world.timers.advance(1s);
  CHECK(world.failure == ErrorCode::overloaded);
}

TEST_CASE("a local request and its answer stay typed between shards") {
  LocalWorld first(1, 2);
  const std::string name = first.key_where([](PartitionId id) { return id.value % 2 == 1; });
  LocalWorld second;
  second.write(name, "value");
  REQUIRE(second.finish() == "written");

  first.read(name);
  REQUIRE(first.mesh.passed.size() == 1);
  PassedRequest passed = std::move(first.mesh.passed[0]);
  CHECK(std::get<wire::Get>(passed.request.request()).key.partition_key == name);
  passed.from = ShardIndex{1};
  second.shard.on_passed(passed);
  auto& [client, answer] = second.mesh.answered.at(0);
  REQUIRE(answer.typed != nullptr);
  first.shard.on_passed_answer(client, std::move(answer));
  CHECK(first.finish() == "value");
}

TEST_CASE("a local client decodes what another node answers") {
  LocalWorld world(5);
  world.read(world.key_where([&](PartitionId id) { return !world.epoch->owns(node_id(1), id); }));
  REQUIRE(world.transport.sent.size() == 1);
  const auto [link, frame] = world.transport.sent[0];
  const std::uint64_t id = wire::decode_header(frame)->request_id;
  SUBCASE("a reply") {
    world.hear(link, wire::GetReply{.siblings = {{.value = "far"}}}, id);
    CHECK(world.finish() == "far");
  }
  SUBCASE("an error") {
    world.hear(link, wire::ErrorReply{.code = ErrorCode::too_large}, id);
    CHECK(world.finish().empty());
    CHECK(world.failure == ErrorCode::too_large);
  }
  SUBCASE("a reply of the wrong kind") {
    world.hear(link, wire::PutReply{}, id);
    CHECK(world.finish().empty());
    CHECK(world.failure == ErrorCode::unknown_outcome);
  }
}

TEST_CASE("large reads that were refused take turns, and their waiting is free") {
  LocalWorld world(5);
  world.make_linearizable();
  const auto key =
      world.key_where([&](PartitionId id) { return !world.epoch->owns(node_id(1), id); });
  constexpr std::size_t reads = 20;
  std::size_t served = 0;
  for (std::size_t i = 0; i < reads; ++i) {
    world.local->apply(
        {.bucket = BucketId{1},
         .partition_key = key,
         .function = "batch",
         .arguments = wire::encode(wire::Batch{.steps = {{.sort_key = Bytes(i, 's')}}}),
         .only_reads = true,
         .may_fill_memory = true},
        [&](const Result<wire::ApplyReply>& reply) { served += reply ? 1U : 0U; });
  }
  // Returns the number of running reads. A slow one is also sent to a second owner.
  const auto answer_all = [&world](const auto& reply) {
    std::set<Bytes> running;
    for (const auto& [link, frame] : std::exchange(world.transport.sent, {})) {
      if (ShardWorld::kind(frame) != wire::Kind::apply) continue;
      const Bytes body = frame.substr(wire::header_bytes);
      running.emplace(wire::decode<wire::Apply>(body)->arguments);
      world.hear(link, reply, wire::decode_header(frame)->request_id);
    }
    for (int step = 0; step < 4; ++step) world.timers.advance(100ms);
    return running.size();
  };
  const wire::ErrorReply refusal{.code = ErrorCode::overloaded};
  const wire::ErrorReply outage{.code = ErrorCode::unavailable};
  SUBCASE("a rate limit is no lack of memory") {
    world.local->apply({.bucket = BucketId{1},
                        .partition_key = key,
                        .function = "batch",
                        .arguments = wire::encode(wire::Batch{.steps = {{.sort_key = "limited"}}}),
                        .only_reads = true,
                        .may_fill_memory = true},
                       [](const auto&) {});
    const auto [link, frame] = world.transport.sent.back();
    world.transport.sent.pop_back();
    world.hear(link,
               wire::ErrorReply{.code = ErrorCode::overloaded, .reason = ErrorReason::rate_limited},
               wire::decode_header(frame)->request_id);
    world.timers.advance(1ms);
    for (int i = 0; i < 2; ++i) CHECK(answer_all(outage) == reads);
  }
  SUBCASE("an outage widens the queue") {
    CHECK(answer_all(refusal) == reads);
    CHECK(answer_all(outage) == 1);
    CHECK(answer_all(outage) > 1);
  }
  SUBCASE("small answers widen the queue") {
    CHECK(answer_all(refusal) == reads);
    // Each read is refused in its first turn, too. All this takes longer than local_retry_time.
    for (std::size_t i = 0; i < reads; ++i) CHECK(answer_all(refusal) == 1);
    const Bytes large(2U << 20, 'x');
    for (int i = 0; i < 13; ++i) CHECK(answer_all(wire::ApplyReply{.result = large}) == 1);
    for (const std::size_t width : {1U, 2U, 4U}) CHECK(answer_all(wire::ApplyReply{}) == width);
    CHECK(served == reads);
  }
}

TEST_CASE("a put in doubt is repeated only after its window, and says what it repeats") {
  LocalWorld world(5);
  world.write(world.key_where([&](PartitionId id) { return !world.epoch->owns(node_id(1), id); }),
              "v");
  const auto [link, frame] = world.transport.sent.at(0);
  const Bytes first = frame.substr(wire::header_bytes);
  world.hear(link, wire::ErrorReply{.code = ErrorCode::unknown_outcome},
             wire::decode_header(frame)->request_id);
  world.transport.sent.clear();
  const auto puts_after = [&world](Duration time) {
    world.timers.advance(time);
    std::erase_if(world.transport.sent, [](const auto& sent) {
      return ShardWorld::kind(sent.second) != wire::Kind::put;
    });
    return world.transport.sent.size();
  };
  CHECK(puts_after(limits::local_put_window) == 0);
  SUBCASE("in time") {
    REQUIRE(puts_after(10ms) == 1);
    const Bytes second = world.transport.sent[0].second.substr(wire::header_bytes);
    CHECK(wire::decode<wire::Put>(first)->not_after_ms != 0);
    CHECK(wire::decode<wire::Put>(second)->repeats_after_ms ==
          wire::decode<wire::Put>(first)->not_after_ms);
  }
  SUBCASE("but not if this node was frozen meanwhile") {
    world.clock.time += 1min;
    CHECK(puts_after(10ms) == 0);
    CHECK(world.failure == ErrorCode::unknown_outcome);
  }
}

TEST_CASE("a forwarded put keeps its name in a repetition, and the next put gets another lane") {
  LocalWorld world(5);
  world.upgrade();
  const std::string name =
      world.key_where([&](PartitionId id) { return !world.epoch->owns(node_id(1), id); });
  const wire::ErrorReply doubt{.code = ErrorCode::unknown_outcome};
  const wire::ErrorReply end{.code = ErrorCode::unknown_outcome,
                             .reason = ErrorReason::not_repeatable};
  const auto name_in = [](const Bytes& body) {
    return WriteName::of(wire::decode<wire::Put>(body).value());
  };
  world.write(name, "v");
  const WriteName first = name_in(world.refuse_put(doubt));
  const WriteName second = name_in(world.refuse_put(end));
  CHECK(world.failure == ErrorCode::unknown_outcome);
  CHECK((first.stamp != 0 && first.lane != 0 && first.repetition == 0));
  CHECK((second.stamp == first.stamp && second.lane == first.lane && second.repetition == 1));

  world.write(name, "w");
  const WriteName next = name_in(
      world.refuse_put({.code = ErrorCode::refused, .reason = ErrorReason::not_repeatable}));
  CHECK((next.stamp > first.stamp && next.lane != first.lane));
  // The owner has refused that name. Without one, the put may only be asked for again.
  const Bytes unnamed = world.refuse_put(doubt);
  const Bytes retry = world.refuse_put(end);
  CHECK(name_in(unnamed).stamp == 0);
  CHECK(wire::decode<wire::Put>(retry)->is_retry);
  CHECK(wire::decode<wire::Put>(retry)->id == wire::decode<wire::Put>(unnamed)->id);
}

TEST_CASE("a retry that this node has not forwarded before may not run at another owner") {
  LocalWorld world(5);
  world.upgrade();
  const std::string name =
      world.key_where([&](PartitionId id) { return !world.epoch->owns(node_id(1), id); });
  wire::Put retry = world.put(name, "v");
  retry.age_ms = 5;
  for (int attempt = 0; attempt < 3; ++attempt) {
    world.hear(world.client, retry);
    const Bytes forwarded = world.refuse_put({.code = ErrorCode::unknown_outcome});
    CHECK(wire::decode<wire::Put>(forwarded)->is_retry);
  }
}

TEST_CASE("a put gets a name before it leaves an owner whose disk has just become full") {
  LocalWorld world(3);
  world.upgrade();
  world.store.set_state(StoreState::read_only, "the disk is full");
  world.write("k", "v");
  for (int turn = 0; turn < 3; ++turn) world.timers.advance(2ms);
  const Bytes forwarded = world.refuse_put({.code = ErrorCode::unknown_outcome});
  CHECK(wire::decode<wire::Put>(forwarded)->forwarded);
  CHECK(wire::decode<wire::Put>(forwarded)->stamp != 0);
  CHECK(world.shard.status().served.failed == 0);
}

TEST_CASE("an owner with a full disk keeps the SDK's deletes, and forwards those of its ports") {
  LocalWorld world(3);
  world.upgrade();
  world.store.set_state(StoreState::read_only, "the disk is full");
  wire::Put remove = world.put("k", "");
  remove.is_delete = true;
  world.hear(world.client, remove);
  world.finish();
  CHECK(std::ranges::none_of(world.transport.sent, [](const auto& sent) {
    return ShardWorld::kind(sent.second) == wire::Kind::put;
  }));
  CHECK(world.store.get(Space::records, world.key("k")).value());
  remove.key.partition_key = "other";
  world.local->put(remove, [](const Result<wire::PutReply>&) {});
  for (int turn = 0; turn < 3; ++turn) world.timers.advance(2ms);
  CHECK(wire::decode<wire::Put>(world.refuse_put({.code = ErrorCode::refused}))->is_delete);
}

TEST_CASE("a change of a register is refused after its window, when its answer may be forgotten") {
  LocalWorld sender(5);
  sender.make_linearizable();
  sender.apply(
      sender.key_where([&](PartitionId id) { return !sender.epoch->owns(node_id(1), id); }),
      {.steps = {{.action = wire::Action::put, .value = "v"}}});
  const Bytes body = sender.transport.sent.at(0).second.substr(wire::header_bytes);
  wire::Apply change = wire::decode<wire::Apply>(body).value();
  change.not_after_ms -= 60'000;  // as if it had been under way for a minute
  LocalWorld owner;
  owner.make_linearizable();
  owner.hear(ShardWorld::client, change);
  CHECK(ShardWorld::error(owner.take(ShardWorld::client).at(0)) == ErrorCode::expired);
}

TEST_CASE("background work is not measured, and passes a rate limit") {
  LocalWorld world;
  EpochContents contents = world.epoch->contents();
  contents.buckets[0].max_requests_per_second = 1;
  world.epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
  world.shard.set_view(world.view());
  const auto served_of_five = [&world] {
    int served = 0;
    for (int i = 0; i < 5; ++i) {
      world.read("a");
      if (world.finish() == "absent") ++served;
    }
    return served;
  };
  auto other = std::exchange(world.local, world.shard.make_background_client(78));
  CHECK(served_of_five() == 5);
  CHECK(world.shard.status().requests.series.empty());
  std::swap(world.local, other);
  CHECK(served_of_five() == 2);
  CHECK(world.shard.status().requests.series.at(0).protocol == "test");
}

TEST_CASE("a local client waits through a short outage, and refuses at once in a long one") {
  LocalWorld world(3);
  auto alone = std::make_shared<RingView>(*world.view());
  alone->peers[1].liveness = alone->peers[2].liveness = wire::Liveness::dead;
  world.shard.set_view(alone);
  world.write("a", "value");
  const auto pass_a_second = [&world] {
    for (int step = 0; step < 100; ++step) world.timers.advance(10ms);
  };
  pass_a_second();
  CHECK_FALSE(world.failure);
  CHECK(world.shard.status().standing == service::Standing::serving);
  pass_a_second();
  CHECK(std::exchange(world.failure, std::nullopt) == ErrorCode::unavailable);
  CHECK(world.shard.status().standing == service::Standing::cut_off);
  world.read("a");
  world.timers.advance(limits::local_refusal_pause);
  CHECK(world.failure == ErrorCode::unavailable);
  world.shard.set_view(world.view());
  CHECK(world.shard.status().standing == service::Standing::serving);
}
