#pragma once

#include <memory>
#include <vector>

#include "node/shard/copies/copy_purges.h"
#include "node/shard/copies/held_copies.h"
#include "node/shard/copies/local_copies.h"
#include "storage/fakes/memory_store.h"
#include "storage/records/key.h"
#include "tests/unit/node/samples.h"

namespace coterie::copies_test {

inline constexpr WallTime now{std::chrono::hours(1)};

/// The copies of node 1 in a cluster of three. Its store is in memory, and syncs when a test says
/// so.
struct World {
  MemoryStore store{16, MemoryStore::Durability::by_hand};
  std::vector<coterie::coordinator::Tag> votes;
  DurableGate gate{store, [](ConnectionId, const Bytes&) {},
                   [this](coordinator::Tag tag) { votes.push_back(tag); }};
  HeldCopies held{store, gate, Random(5)};
  LocalCopies copies{held, store, gate};
  CopyPurges purges{held, copies, store};
  std::shared_ptr<const Epoch> epoch = sample_epoch();

  World() {
    store.set_progress_handler([this] { gate.release(); });
    held.set_epoch(epoch, node_id(1), ShardIndex{0}, 1);
  }

  Bytes key(std::string_view text, std::uint32_t bucket = 1) const {
    return *encode_key({.token = epoch->token(BucketId{bucket}, text),
                        .bucket = BucketId{bucket},
                        .partition_key = text,
                        .sort_key = {}});
  }
  wire::ReplicaScope scope(BytesView key) const {
    const auto partition = epoch->partition(decode_key(key)->token);
    return {.partition = partition, .configuration = epoch->configuration(partition)};
  }
  Result<coordinator::LocalMinted> put(const Bytes& key, BytesView value, std::uint64_t tag,
                                       Durability durability = Durability::commit) {
    const wire::Put put{.id = {.high = 1, .low = tag}, .value = value};
    return copies.mint(scope(key), {.key = key, .put = put, .durability = durability, .now = now},
                       coordinator::Tag{tag});
  }
  Result<CopyRead> read(const Bytes& key) {
    return copies.read(wire::ReplicaRead{.scope = scope(key), .key = key});
  }
};

/// The copies of the same node after a restart. They use the store of `before`.
struct Restarted {
  explicit Restarted(World& before, std::uint64_t doubt = 0)
      : gate(before.store, {}, {}),
        held(before.store, gate, Random(6), doubt),
        copies(held, before.store, gate),
        purges(held, copies, before.store) {
    held.set_epoch(before.epoch, node_id(1), ShardIndex{0}, 1);
  }
  DurableGate gate;
  HeldCopies held;
  LocalCopies copies;
  CopyPurges purges;
};

}  // namespace coterie::copies_test
