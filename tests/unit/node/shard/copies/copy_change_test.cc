// Tests of partition copies while owners change. Copies set fences, are filled at new owners, and
// are erased at old ones.

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/index/indexes.h"
#include "node/replica/fence_state.h"
#include "node/shard/copies/local_copies.h"
#include "storage/engine/shard_trees.h"
#include "storage/fakes/memory_store.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "tests/unit/last_words.h"
#include "tests/unit/node/changes.h"
#include "tests/unit/node/samples.h"

namespace coterie::copy_change_test {

using transition::Step;

namespace {

constexpr WallTime now{std::chrono::hours(1)};

/// The partition copies of one node. start() begins a new run of the node with the same store.
struct Side {
  explicit Side(NodeId node) : self(node) {
    store.set_progress_handler([this] { gate->release(); });
  }

  void start(const EpochPtr& with, std::uint64_t seed = 5) {
    gate = std::make_unique<DurableGate>(
        store, [](ConnectionId, const Bytes&) {}, [](coordinator::Tag) {});
    held = std::make_unique<HeldCopies>(store, *gate, Random(seed));
    copies = std::make_unique<LocalCopies>(*held, store, *gate);
    held->set_fence_handler([this](PartitionId partition, ConfigurationNumber configuration) {
      fences.emplace_back(partition, configuration);
    });
    hear(with);
  }
  void hear(const EpochPtr& with) {
    epoch = with;
    held->set_epoch(with, self, ShardIndex{0}, 1);
  }
  void tend() {
    while (held->tend() == HeldCopies::Tended::more) {
    }
  }
  wire::ReplicaScope scope(PartitionId partition) const {
    return {.partition = partition, .configuration = epoch->configuration(partition)};
  }
  Result<RestsOn> write(const wire::ReplicaScope& scope, BytesView key, BytesView record) const {
    return copies->write({.scope = scope, .key = key, .record = record});
  }
  ErrorCode read(const wire::ReplicaScope& scope, BytesView key) const {
    const auto found = copies->read(wire::ReplicaRead{.scope = scope, .key = key});
    return found ? ErrorCode{0} : found.error().code;
  }
  bool mints(PartitionId partition, BytesView key) const {
    const wire::Put put{.id = {.high = 1, .low = 1}, .value = "v"};
    return copies->mint(scope(partition), {.key = key, .put = put, .now = now}, coordinator::Tag{1})
        .has_value();
  }
  std::size_t records(Space space = Space::records) const {
    std::size_t count = 0;
    (void)store.scan(space, {}, {}, [&count](BytesView, BytesView) {
      ++count;
      return true;
    });
    return count;
  }

  NodeId self;
  MemoryStore store{16, MemoryStore::Durability::by_hand};
  std::unique_ptr<DurableGate> gate;
  std::unique_ptr<HeldCopies> held;
  std::unique_ptr<LocalCopies> copies;
  EpochPtr epoch;
  std::vector<std::pair<PartitionId, ConfigurationNumber>> fences;
};

/// A ring of four nodes, in which one owner of partition 0 is replaced by another node.
struct World {
  EpochPtr stable = sample_epoch(4);
  PartitionId partition{0};
  NodeId leaving = stable->owners(partition)[1];
  NodeId arriving = [this] {
    for (const auto& member : stable->members()) {
      if (!stable->owns(member.id, partition)) return member.id;
    }
    return NodeId{};
  }();
  EpochPtr open = opened(stable, partition, leaving, arriving);
  Bytes key = [this] {
    for (int i = 0;; ++i) {
      const std::string text = std::to_string(i);
      const Token token = stable->token(BucketId{1}, text);
      if (stable->partition(token) != partition) continue;
      return *encode_key(
          {.token = token, .bucket = BucketId{1}, .partition_key = text, .sort_key = {}});
    }
  }();

  Bytes record(std::uint64_t sequence = 1) const {
    Record record;
    record.context.add({.actor = ActorId{77}, .sequence = sequence});
    Sibling sibling{.dot = {.actor = ActorId{77}, .sequence = sequence}};
    sibling.value = "value";
    record.siblings.push_back(sibling);
    return encode_record(key, record);
  }
};

}  // namespace

TEST_CASE("an owner refuses requests of before at once, and has fenced once that is synced") {
  World world;
  Side owner(world.leaving);
  owner.start(world.stable);
  owner.store.sync();
  CHECK(owner.fences.empty());
  const auto before = owner.scope(world.partition);
  REQUIRE(owner.write(before, world.key, world.record()));

  owner.hear(world.open);
  CHECK(owner.write(before, world.key, world.record(2)).error().code ==
        ErrorCode::stale_configuration);
  CHECK(owner.read(before, world.key) == ErrorCode::stale_configuration);
  CHECK(owner.write(owner.scope(world.partition), world.key, world.record(2)));
  CHECK(owner.held->fenced(world.partition) == ConfigurationNumber{0});
  CHECK(owner.store.is_sync_requested());
  owner.store.sync();
  CHECK(owner.held->fenced(world.partition) == ConfigurationNumber{2});
  CHECK(owner.fences == std::vector{std::pair{world.partition, ConfigurationNumber{2}}});

  // The node starts again and knows only the older ring. The fence is on its disk and still holds.
  owner.start(world.stable, 6);
  CHECK(owner.held->fenced(world.partition) == ConfigurationNumber{2});
  CHECK(owner.write(before, world.key, world.record(3)).error().code ==
        ErrorCode::stale_configuration);
}

TEST_CASE("a full node gives its copy away and has room again") {
  World world;
  Side owner(world.leaving);
  owner.start(world.stable);
  REQUIRE(owner.write(owner.scope(world.partition), world.key, world.record()));
  owner.store.set_state(StoreState::read_only, "full");
  for (auto epoch = world.open; const auto step : {Step::cut_over, Step::finish}) {
    owner.hear(epoch);
    owner.store.sync();
    CHECK(owner.held->fenced(world.partition) == epoch->configuration(world.partition));
    epoch = stepped(epoch, step);
    owner.hear(epoch);
  }
  owner.store.sync();
  owner.tend();
  CHECK(owner.records() == 0);
}

TEST_CASE("an old copy with an index is erased page by page, and takes its entries with it") {
  World world;
  EpochContents contents = world.stable->contents();
  contents.buckets[0].indexes = {{.id = 1, .name = "by", .fields = {"."}}};
  Side owner(world.leaving);
  owner.start(world.stable);
  index::Indexes indexes(owner.store, owner.self);
  indexes.set_epoch(std::make_shared<const Epoch>(Epoch::make(contents).value()));
  indexes.kept().at(1).progress.phase = index::Phase::ready;
  owner.held->writer().set_indexes(indexes);
  const auto key_of = [&](std::size_t i) { return world.key + std::to_string(100'000 + i); };
  for (std::size_t i = 0; i <= limits::batch_writes; ++i) {
    Record record{.siblings = {{.dot = {ActorId{1}, 1}, .value = "1"}}};
    record.context.add(record.siblings[0].dot);
    Write write{.key = key_of(i), .value = encode_record(key_of(i), record)};
    write.new_leaf_hash = stored_leaf_hash(write.key, *write.value);
    REQUIRE(owner.held->writer().write({&write, 1}));
  }
  REQUIRE(owner.records(Space::hints) == limits::batch_writes + 1);
  const auto cut = stepped(world.open, Step::cut_over);
  for (const auto& epoch : {world.open, cut, stepped(cut, Step::finish)}) {
    owner.hear(epoch);
    owner.store.sync();
  }
  REQUIRE(owner.held->tend() == HeldCopies::Tended::more);
  const auto pages = owner.held->wanted_by_tend();
  REQUIRE(pages.size() == 1);
  CHECK(pages[0].key > key_of(limits::batch_writes - 1));
  CHECK(pages[0].key <= key_of(limits::batch_writes));
  owner.tend();
  CHECK(owner.records() == 0);
  CHECK(owner.records(Space::hints) == 0);
}

TEST_CASE("an old copy keeps its fence until it is dropped, and is emptied if it comes back") {
  World world;
  const auto finished = stepped(stepped(world.open, Step::cut_over), Step::finish);
  Side owner(world.leaving);
  owner.start(world.stable);
  REQUIRE(owner.write(owner.scope(world.partition), world.key, world.record()));
  owner.hear(finished);
  owner.store.sync();
  owner.store.set_drops_last(true);
  owner.tend();
  CHECK(owner.store.scanned_entries() == 0);
  CHECK(owner.held->tend() == HeldCopies::Tended::waiting);
  CHECK(*owner.store.get(Space::meta, replica::fence_state_key(world.partition)));
  // The node restarts with an older ring, in which it owns the partition.
  owner.start(world.stable, 6);
  CHECK(owner.held->is_emptying(world.partition));
  owner.store.set_drops_last(false);
  owner.tend();
  CHECK_FALSE(owner.held->is_emptying(world.partition));
  CHECK(owner.held->copy(world.partition)->state() == replica::CopyState::unsure);
}

TEST_CASE("a new owner takes writes, and nobody reads there, until the change is cut over") {
  World world;
  Side node(world.arriving);
  node.start(world.stable);
  CHECK(node.write(node.scope(world.partition), world.key, world.record()).error().code ==
        ErrorCode::not_owner);
  node.hear(world.open);
  node.store.sync();
  const auto scope = node.scope(world.partition);
  CHECK(node.held->fenced(world.partition) == ConfigurationNumber{2});
  REQUIRE(node.held->filling(world.partition));
  CHECK(node.held->filling(world.partition)->began_empty);
  CHECK(node.held->filling(world.partition)->change == world.open->number().number);
  CHECK(node.write(scope, world.key, world.record()));
  CHECK(node.read(scope, world.key) == ErrorCode::unsure);
  CHECK_FALSE(node.mints(world.partition, world.key));

  SUBCASE("it goes on after a restart, under another actor") {
    const auto actor = node.held->copy(world.partition)->actor();
    node.start(world.open, 6);
    REQUIRE(node.held->filling(world.partition));
    CHECK_FALSE(node.held->filling(world.partition)->began_empty);
    CHECK(node.held->copy(world.partition)->actor() != actor);
    CHECK(node.records() == 1);
    CHECK(node.read(scope, world.key) == ErrorCode::unsure);
  }
  const auto cut = stepped(world.open, Step::cut_over);
  node.hear(cut);
  CHECK_FALSE(node.held->filling(world.partition));
  CHECK(node.read(scope, world.key) == ErrorCode::stale_configuration);
  CHECK(node.read(node.scope(world.partition), world.key) == ErrorCode{0});
  CHECK(node.mints(world.partition, world.key));
  node.store.sync();
  node.start(cut, 7);
  CHECK(node.read(node.scope(world.partition), world.key) == ErrorCode{0});
  node.hear(stepped(cut, Step::finish));
  node.start(node.epoch, 8);
  CHECK(node.read(node.scope(world.partition), world.key) == ErrorCode{0});
}

TEST_CASE("a copy that is being filled has the generation of what it takes") {
  World world;
  Side node(world.arriving);
  node.start(world.open);
  auto scope = node.scope(world.partition);
  scope.generation = Generation{4};
  REQUIRE(node.write(scope, world.key, world.record()));
  CHECK(node.held->copy(world.partition)->generation() == Generation{4});
  // The other owners have purged records. This new copy has promised nothing before, so it stays
  // valid.
  node.held->heard_of_purge(world.partition, Generation{5});
  CHECK(node.held->counters().destroyed_copies == 0);
  CHECK(node.held->copy(world.partition)->state() == replica::CopyState::filling);
  CHECK(node.held->copy(world.partition)->purged() == Generation{5});
  CHECK(node.records() == 1);
}

TEST_CASE("a copy whose change was cut over without it was lost: it is refilled first") {
  World world;
  Side node(world.arriving);
  node.start(stepped(world.open, Step::cut_over));
  CHECK(node.held->copy(world.partition)->state() == replica::CopyState::unsure);
  CHECK(node.held->destroyed().contains(world.partition));
  CHECK(node.write(node.scope(world.partition), world.key, world.record()).error().code ==
        ErrorCode::unsure);
}

TEST_CASE("a new owner that has lost its disk counts after the cut-over only if it was filled") {
  World world;
  Side node(world.arriving);
  // The node may have reported a complete copy before it lost its disk.
  node.store.set_damaged({world.partition});
  node.start(world.open);
  CHECK(node.write(node.scope(world.partition), world.key, world.record()));
  EpochPtr later = stepped(world.open, Step::cut_over);
  ErrorCode expected = ErrorCode::unsure;
  SUBCASE("it is still being filled") {}
  SUBCASE("it misses the cut-over") {
    later = stepped(later, Step::finish);
  }
  SUBCASE("it was filled") {
    REQUIRE(node.held->note_filled(world.partition));
    expected = ErrorCode{0};
  }
  node.hear(later);
  CHECK(node.read(node.scope(world.partition), world.key) == expected);
  node.store.sync();
  node.start(later, 6);
  CHECK(node.read(node.scope(world.partition), world.key) == expected);
}

TEST_CASE("a copy goes only once others own the partition for good, and the fence is synced") {
  World world;
  const auto cut = stepped(world.open, Step::cut_over);
  Side node(world.leaving);
  node.start(world.stable);
  REQUIRE(node.write(node.scope(world.partition), world.key, world.record()));
  for (const auto& stage : {world.open, cut}) {
    node.hear(stage);
    node.store.sync();
    node.tend();
    CHECK(node.records() == 1);
    CHECK(node.read(node.scope(world.partition), world.key) == ErrorCode{0});
  }
  node.hear(stepped(cut, Step::finish));
  CHECK(node.read(node.scope(world.partition), world.key) == ErrorCode::not_owner);
  node.tend();
  CHECK(node.records() == 1);
  SUBCASE("at once") {
    node.store.sync();
  }
  SUBCASE("after a restart") {
    node.store.sync();
    node.start(node.epoch, 6);
  }
  SUBCASE("had it been away all the time") {
    Side away(world.leaving);
    away.start(world.stable);
    REQUIRE(away.write(away.scope(world.partition), world.key, world.record()));
    away.store.sync();
    away.start(node.epoch);
    away.tend();
    CHECK(away.records() == 1);
    away.store.sync();
    away.tend();
    CHECK(away.records() == 0);
    node.store.sync();
  }
  node.tend();
  CHECK(node.records() == 0);
  CHECK(node.held->counters().dropped_copies == 1);
  CHECK_FALSE(*node.store.get(Space::meta, replica::fence_state_key(world.partition)));
}

TEST_CASE("an abort takes the new owner's copy away, and no old one") {
  World world;
  const auto aborting = stepped(world.open, Step::abort);
  const auto aborted = stepped(aborting, Step::end_abort);
  Side old(world.leaving);
  Side fresh(world.arriving);
  for (auto* node : {&old, &fresh}) {
    node->start(world.stable);
    node->hear(world.open);
    REQUIRE(node->write(node->scope(world.partition), world.key, world.record()));
    node->hear(aborting);
    CHECK(node->write(node->scope(world.partition), world.key, world.record(2)));
    node->hear(aborted);
    node->store.sync();
    node->tend();
  }
  CHECK(fresh.records() == 0);
  CHECK(old.records() == 1);
  CHECK(old.read(old.scope(world.partition), world.key) == ErrorCode{0});
}

TEST_CASE("a copy that is regained is another one, and begins empty") {
  World world;
  const auto finished = stepped(stepped(world.open, Step::cut_over), Step::finish);
  const auto back = opened(finished, world.partition, world.arriving, world.leaving);
  Side node(world.leaving);
  node.start(world.stable);
  REQUIRE(node.write(node.scope(world.partition), world.key, world.record()));
  const auto actor = node.held->copy(world.partition)->actor();
  SUBCASE("it heard of each step, and had not erased what it left") {
    node.hear(finished);
  }
  SUBCASE("it heard of none") {}
  SUBCASE("it was given it once before, too") {
    const auto again = opened(finished, world.partition, world.arriving, world.leaving);
    node.hear(again);
    node.hear(stepped(stepped(again, Step::abort), Step::end_abort));
    const auto later = opened(node.epoch, world.partition, world.arriving, world.leaving);
    node.hear(later);
    CHECK(node.held->filling(world.partition)->change == later->number().number);
    CHECK(node.records() == 0);
    return;
  }
  node.hear(back);
  CHECK(node.held->copy(world.partition)->actor() != actor);
  CHECK(node.records() == 0);
  REQUIRE(node.held->filling(world.partition));
  CHECK(node.held->filling(world.partition)->began_empty);
  node.store.sync();
  node.tend();
  CHECK(node.write(node.scope(world.partition), world.key, world.record()));
  node.tend();
  CHECK(node.records() == 1);
}

TEST_CASE("a regained copy is dropped without a read, and counts after that") {
  World world;
  const auto finished = stepped(stepped(world.open, Step::cut_over), Step::finish);
  const auto back = opened(finished, world.partition, world.arriving, world.leaving);
  Side node(world.leaving);
  node.start(world.stable);
  REQUIRE(node.write(node.scope(world.partition), world.key, world.record()));
  node.store.set_drops_last(true);
  node.hear(back);
  CHECK(node.store.scanned_entries() == 0);
  SUBCASE("in one run") {}
  SUBCASE("through a restart") {
    node.start(back, 6);
  }
  CHECK(node.held->tend() == HeldCopies::Tended::waiting);
  CHECK(node.held->is_emptying(world.partition));
  CHECK(node.write(node.scope(world.partition), world.key, world.record()).error().code ==
        ErrorCode::unsure);
  CHECK_FALSE(node.held->refilled(world.partition));
  node.store.set_drops_last(false);
  node.tend();
  CHECK_FALSE(node.held->is_emptying(world.partition));
  CHECK(node.records() == 0);
  CHECK(node.write(node.scope(world.partition), world.key, world.record()));
}

}  // namespace coterie::copy_change_test
