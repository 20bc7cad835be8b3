#include "node/shard/copies/vote_pauses.h"

#include <doctest/doctest.h>

#include "node/shard/copies/register_copies.h"
#include "ring/transition/entries.h"
#include "storage/records/record.h"
#include "storage/records/register.h"
#include "tests/unit/node/shard/copies/copies_world.h"

namespace coterie::vote_pauses_test {

namespace {

std::shared_ptr<const Epoch> with_locks(const Epoch& epoch) {
  EpochContents contents = epoch.contents();
  contents.buckets.push_back(
      {.id = BucketId{3}, .name = "locks", .kind = BucketKind::linearizable});
  return std::make_shared<const Epoch>(*Epoch::make(contents));
}

/// Returns the next epoch, in which all partitions have the same owners and a new configuration.
std::shared_ptr<const Epoch> fenced(const Epoch& epoch) {
  EpochContents next = transition::following(epoch);
  REQUIRE(transition::open_fence(next));
  return std::make_shared<const Epoch>(*Epoch::make(next));
}

/// Node 1 of three, as one process. Several processes can use the same store after each other.
struct Process {
  Process(Store& store, std::shared_ptr<const Epoch> epoch)
      : gate(store, {}, {}),
        held(store, gate, Random(6)),
        copies(held, store, gate),
        votes(held, store, gate) {
    held.set_epoch(std::move(epoch), node_id(1), ShardIndex{0}, 1);
  }
  /// Asks for a promise and for a read of the key. Both must have the same result.
  std::optional<ErrorCode> refusal(BytesView key, std::uint64_t counter) {
    const auto partition = held.epoch().partition(decode_key(key)->token);
    const wire::ReplicaScope scope{.partition = partition,
                                   .configuration = held.epoch().configuration(partition)};
    const auto promised = votes.promise(wire::RegisterPrepare{
        .scope = scope, .key = key, .attempt = {.counter = counter, .coordinator = RunId{1}}});
    const auto read = copies.read(wire::ReplicaRead{.scope = scope, .key = key});
    CHECK(promised.has_value() == read.has_value());
    return promised ? std::nullopt : std::optional(promised.error().code);
  }
  DurableGate gate;
  HeldCopies held;
  LocalCopies copies;
  RegisterCopies votes;
};

}  // namespace

TEST_CASE("a refilled copy votes on registers only in the next configuration") {
  const auto epoch = with_locks(*sample_epoch());
  const Bytes key = *encode_key({.token = epoch->token(BucketId{3}, "a"),
                                 .bucket = BucketId{3},
                                 .partition_key = "a",
                                 .sort_key = {}});
  const auto partition = epoch->partition(decode_key(key)->token);
  MemoryStore store(16);
  store.set_damaged({partition});
  {
    Process process(store, epoch);
    CHECK(process.refusal(key, 1) == ErrorCode::unsure);
    REQUIRE(process.held.refilled(partition));
    REQUIRE(store.clear_damage(partition));
    CHECK(process.held.unsure_copies() == 0);
    CHECK(process.refusal(key, 2) == ErrorCode::unsure);
    CHECK(process.held.partitions_without_votes() == std::vector{partition});
  }
  Process restarted(store, epoch);
  CHECK(restarted.refusal(key, 3) == ErrorCode::unsure);
  restarted.held.set_epoch(fenced(*epoch), node_id(1), ShardIndex{0}, 1);
  CHECK(restarted.refusal(key, 4) == ErrorCode::unsure);
  CHECK(Process(store, fenced(*epoch)).refusal(key, 4) == ErrorCode::unsure);
  CHECK(restarted.held.partitions_catching_up(restarted.held.partitions_without_votes()) ==
        std::vector{partition});
  CHECK(*store.get(Space::meta, "u" + Bytes(3, 0) + static_cast<char>(partition.value)) ==
        Bytes("\1\1\0\0\0\0\0\0\0", 9));
  REQUIRE(restarted.held.refilled(partition));
  CHECK(restarted.refusal(key, 4) == std::nullopt);
  CHECK(Process(store, fenced(*epoch)).refusal(key, 5) == std::nullopt);
  CHECK(restarted.held.partitions_without_votes().empty());
}

TEST_CASE("a repaired register needs a fence, also after a restart, and the others go on voting") {
  const auto epoch = with_locks(*sample_epoch());
  const Token token = epoch->token(BucketId{3}, "a");
  const auto key_of = [token](BytesView name) {
    return *encode_key({.token = token, .bucket = BucketId{3}, .partition_key = name});
  };
  const Bytes key = key_of("a");
  const auto partition = epoch->partition(token);
  Register good;
  good.accepted = {.configuration = epoch->configuration(partition), .counter = 1};
  const Bytes record = encode_register(key, good);
  Write bad{.space = Space::records, .key = key, .value = record};
  bad.value->back() = static_cast<char>(~bad.value->back());
  MemoryStore store(16);
  REQUIRE(store.append(std::span(&bad, 1)));
  {
    Process process(store, epoch);
    REQUIRE(process.copies.keep(partition, {}, key, record, true));
  }
  Process restarted(store, epoch);
  CHECK(restarted.held.partitions_without_votes() == std::vector{partition});
  CHECK(restarted.refusal(key, 2) == ErrorCode::outbid);
  CHECK(restarted.refusal(key_of("b"), 2) == std::nullopt);
  restarted.held.set_epoch(fenced(*epoch), node_id(1), ShardIndex{0}, 1);
  CHECK(restarted.refusal(key, 3) == ErrorCode::outbid);
  CHECK(restarted.refusal(key_of("b"), 3) == std::nullopt);
  REQUIRE(restarted.held.refilled(partition));
  CHECK(restarted.held.partitions_without_votes().empty());
  CHECK(restarted.refusal(key, 3) == std::nullopt);
}

TEST_CASE("a copy that drops a damaged register votes only in the next configuration") {
  const auto epoch = with_locks(*sample_epoch());
  for (const BucketId bucket : {BucketId{1}, BucketId{3}}) {
    const Token token = epoch->token(BucketId{3}, "a");
    const Bytes lock = *encode_key({.token = token, .bucket = BucketId{3}, .partition_key = "a"});
    const Bytes key = *encode_key({.token = token, .bucket = bucket, .partition_key = "a"});
    Write bad{.space = Space::records, .key = key, .value = encode_register(key, Register{})};
    bad.value->back() = static_cast<char>(~bad.value->back());
    MemoryStore store(16);
    REQUIRE(store.append(std::span(&bad, 1)));
    REQUIRE(Process(store, epoch).copies.drop_damaged(epoch->partition(token), key));
    Process restarted(store, epoch);
    // A record of another kind of bucket holds no promise.
    CHECK((restarted.refusal(lock, 1) == ErrorCode::unsure) == (key == lock));
    CHECK(restarted.held.partitions_without_votes().empty() == (key != lock));
    restarted.held.set_epoch(fenced(*epoch), node_id(1), ShardIndex{0}, 1);
    CHECK((restarted.refusal(lock, 2) == ErrorCode::unsure) == (key == lock));
    REQUIRE(restarted.held.refilled(epoch->partition(token)));
    CHECK(restarted.refusal(lock, 2) == std::nullopt);
  }
}

TEST_CASE("without linearizable buckets nothing is stored about votes") {
  const auto epoch = sample_epoch();
  MemoryStore store(16);
  const PartitionId partition{0};
  store.set_damaged({partition});
  Process process(store, epoch);
  REQUIRE(process.held.refilled(partition));
  process.held.set_epoch(with_locks(*epoch), node_id(1), ShardIndex{0}, 1);
  CHECK(process.held.partitions_without_votes().empty());
}

}  // namespace coterie::vote_pauses_test
