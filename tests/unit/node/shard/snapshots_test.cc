#include <doctest/doctest.h>

#include "base/wire/backup.h"
#include "base/wire/snapshot_limits.h"
#include "node/shard/snapshots/register_read.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::shard_snapshots_test {

using Action = wire::SnapshotAction;
using enum wire::SnapshotPart;

struct World : ShardWorld {
  /// Returns the error of the answer, if it is one.
  std::optional<ErrorCode> ask(const auto& message) {
    hear(client, message);
    return error(take(client).at(0));
  }
  std::optional<ErrorCode> step(Action action, std::uint64_t snapshot = 1, BytesView copies = {}) {
    return ask(wire::SnapshotStep{snapshot, action, epoch->number(), 80, {{BucketId{1}}}, copies});
  }
  void keep(std::uint64_t snapshot = 1) {
    REQUIRE(!step(Action::pause, snapshot));
    REQUIRE(!step(Action::resume, snapshot));
  }
  void read_as_peer() { hear(peer, wire::ReplicaRead{.scope = scope(key("a")), .key = key("a")}); }
};

TEST_CASE("a paused shard answers no other node until it is resumed") {
  World world;
  REQUIRE(!world.step(Action::pause));
  world.read_as_peer();
  CHECK(world.step(Action::pause, 2) == ErrorCode::unavailable);
  CHECK(world.step(Action::resume, 2) == ErrorCode::expired);
  CHECK(!world.step(Action::drop, 2));
  CHECK(world.take(World::peer).empty());
  CHECK(!world.step(Action::resume));
  CHECK(world.take(World::peer).size() == 1);
}

TEST_CASE("a shard resumes by itself, and is then no part of the snapshot") {
  World world;
  REQUIRE(!world.step(Action::pause));
  world.read_as_peer();
  world.timers.advance(std::chrono::milliseconds(80));
  CHECK(world.take(World::peer).size() == 1);
  CHECK(world.step(Action::resume) == ErrorCode::expired);
  CHECK(world.step(Action::renew) == ErrorCode::not_found);
}

TEST_CASE("a shard refuses a pause of another epoch, of an unknown bucket, or for too long") {
  World world;
  using Step = wire::SnapshotStep;
  const EpochNumber epoch = world.epoch->number();
  CHECK(world.ask(Step{1, Action::pause, {epoch.lineage, epoch.number + 1}, 80}) ==
        ErrorCode::unavailable);
  CHECK(world.ask(Step{1, Action::pause, epoch, 80, {{BucketId{99}}}}) ==
        ErrorCode::unknown_bucket);
  CHECK(world.ask(Step{1, Action::pause, epoch, 60'000}) == ErrorCode::too_large);
}

TEST_CASE("a snapshot opens only with a quorum, and shows only its own buckets") {
  World world;
  world.keep();
  Bytes copies;
  for (PartitionId partition{0}; partition.value < world.epoch->partitions(); ++partition.value) {
    CHECK(world.step(Action::open, 1, copies) == ErrorCode::unavailable);
    wire::append_copy(copies, {node_id(2), partition});
  }
  CHECK(!world.step(Action::open, 1, copies));
  const Bytes other = world.key("a", 2);
  const Bytes scan = wire::encode(wire::BackupScan{.buckets = {{BucketId{2}}}});
  using Read = wire::SnapshotRead;
  for (const Read& read :
       {Read{1, world.scope(other).partition, records, other}, Read{1, {}, records, "short"},
        Read{1, {}, page, {}, scan}, Read{1, PartitionId{9999}}}) {
    CHECK(world.ask(read) == ErrorCode::invalid_argument);
  }
  CHECK(world.ask(wire::SnapshotScan{.snapshot = 1}) == ErrorCode::refused);
}

TEST_CASE("a shard keeps few snapshots, and none that nobody renews") {
  World world;
  for (std::uint64_t id = 1; id <= limits::snapshots_a_shard; ++id) world.keep(id);
  CHECK(world.step(Action::pause, 99) == ErrorCode::unavailable);
  for (int i = 0; i < 3; ++i) {
    world.timers.advance(limits::snapshot_lease / 2);
    CHECK(!world.step(Action::renew));
  }
  CHECK(world.shard.status().snapshots == 1);
  world.shard.on_closed(World::client, {});
  world.timers.advance(limits::snapshot_orphan_lease + limits::snapshot_renewal);
  CHECK(world.shard.status().snapshots == 0);
}

TEST_CASE("only chosen contents give a backup the version of their pages") {
  const World world;
  const Bytes key = world.key("a");
  const wire::ReplicaScope scope = world.scope(key);
  const Bytes arguments = wire::encode(wire::ChangesRead{});
  const auto record = [&](std::uint64_t number) {
    return encode_register(key,
                           {.accepted = {scope.configuration, number, {}}, .page_counter = number});
  };
  const auto version = [&](const std::vector<BytesView>& copies,
                           const std::vector<BytesView>& more = {}) {
    const auto answer = snapshots::read_register({redis::record_roles,
                                                  *world.epoch,
                                                  {1, scope.partition, records, key, arguments},
                                                  copies,
                                                  more});
    const Bytes body = answer.value().frame.substr(wire::header_bytes);
    return wire::decode_changes_reply(wire::decode<wire::SnapshotReadReply>(body)->result)
        ->head.page_version;
  };
  CHECK(version({record(8), record(7), record(8)}) == 8);
  CHECK(version({record(7), record(8), record(7)}) == 0);
  CHECK(version({record(8)}) == 0);
  CHECK(version({record(8), record(7)}, {record(8)}) == 8);
  // A scan has not seen the further copy, so its newer contents must not count.
  CHECK(version({record(7), record(7)}, {record(8)}) == 7);
}

}  // namespace coterie::shard_snapshots_test
