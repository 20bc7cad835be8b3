#include "node/shard/copies/slice_book.h"

#include <doctest/doctest.h>

#include <map>
#include <set>

#include "base/hash.h"
#include "node/shard/copies/copy_purges.h"
#include "node/shard/copies/local_copies.h"
#include "tests/unit/node/samples.h"
#include "tests/unit/storage/rig.h"

namespace coterie::slice_book_test {
namespace {

constexpr WallTime now{std::chrono::hours(1)};
constexpr BucketId large{1};
constexpr BucketId small{2};

/// The copies of one node on a real store.
class Node {
 public:
  Node() {
    rig.options.overlay_records = 200;
    rig.options.checkpoint_part = 20;
    rig.options.segment_bytes = 64U << 10;
    rig.use_runs(20'000);
    start();
  }

  void start() {
    rig.open();
    parts_.emplace(*rig.store);
    parts_->held.set_epoch(epoch_, node_id(1), ShardIndex{0}, 1);
  }
  /// The store ends first, so that its last checkpoint still gets the notes.
  void stop(bool is_clean) {
    rig.store->request_sync();
    rig.settle();
    bool is_closed = !is_clean;
    if (is_clean) rig.store->close([&is_closed] { is_closed = true; });
    rig.settle();
    REQUIRE(is_closed);
    parts_.reset();
    rig.kill();
  }

  /// An earlier release writes past the book.
  void write(std::uint64_t number, BucketId bucket, bool is_tombstone, bool is_noted = true) {
    const std::string name = std::to_string(number);
    const Bytes key = *encode_key({Token{hash64(name)}, bucket, name, {}});
    Record record;
    const Dot dot{.actor = ActorId{1}, .sequence = ++writes_};
    record.context.add(dot);
    if (!is_tombstone) record.siblings.push_back({.dot = dot, .value = "value"});
    Write write{.key = key, .value = encode_record(key, record)};
    write.old_leaf_hash = stored_leaf_hash(key, *rig.store->get(Space::records, key));
    write.new_leaf_hash = stored_leaf_hash(key, write.value);
    REQUIRE((is_noted ? parts_->held.writer().write({&write, 1}) : rig.store->append({&write, 1})));
    is_dead_[key] = is_tombstone;
    rig.settle();
  }
  void fill() {
    for (std::uint64_t n = 0; n < 3000; ++n) write(n, n % 100 == 0 ? small : large, n % 500 == 1);
  }

  /// Returns the share of the ring that a scan of the small bucket, or a purge, would read.
  [[nodiscard]] double share_of_scan() {
    double sum = 0;
    for (PartitionId at; at.value < rig_partitions; ++at.value) {
      for (const auto& part : parts_->held.writer().slices().buckets().stretches(
               at, range_of(at, rig_partitions), [](BucketId one) { return one == small; })) {
        sum += part.share / rig_partitions;
      }
    }
    return sum;
  }
  [[nodiscard]] std::size_t records_of_purge() {
    std::size_t count = 0;
    for (PartitionId at; at.value < rig_partitions; ++at.value) {
      for (const Wanted& range : parts_->purges.wanted({.scope = scope(at)}, now)) {
        REQUIRE(rig.store->scan(Space::records, range.key, range.to,
                                [&count](BytesView, BytesView) { return ++count > 0; }));
      }
    }
    return count;
  }

  /// Checks that a scan finds all records of the small bucket.
  void check_scan() {
    std::set<Bytes> found;
    for (PartitionId at; at.value < rig_partitions; ++at.value) {
      const KeyRange range = range_of(at, rig_partitions);
      const auto page = parts_->copies.scan(wire::ReplicaScan{.scope = scope(at),
                                                              .from = range.from,
                                                              .to = range.to,
                                                              .bucket = small,
                                                              .takes_reach = true});
      REQUIRE((page && !page->is_truncated));
      for (const auto& entry : page->entries) found.insert(entry.key);
    }
    for (const auto& [key, is_dead] : is_dead_) {
      REQUIRE(found.contains(key) == (bucket_of_key(key) == small));
    }
  }
  /// Checks that a purge lists all tombstones.
  void check_purge() {
    std::set<Bytes> listed;
    for (PartitionId at; at.value < rig_partitions; ++at.value) {
      Bytes from;
      do {
        const auto page = parts_->purges.list({.scope = scope(at), .from = from}, now).value();
        for (const auto& entry : page.listing.entries) listed.insert(entry.key);
        from = page.listing.reach;
      } while (!from.empty());
    }
    for (const auto& [key, is_dead] : is_dead_) REQUIRE(listed.contains(key) == is_dead);
  }

  Rig rig;

 private:
  struct Parts {
    explicit Parts(Store& of) : store(of) {}
    Store& store;
    DurableGate gate{store, {}, {}};
    HeldCopies held{store, gate, Random(5)};
    LocalCopies copies{held, store, gate};
    CopyPurges purges{held, copies, store};
  };

  [[nodiscard]] wire::ReplicaScope scope(PartitionId at) const {
    return {.partition = at, .configuration = epoch_->configuration(at)};
  }

  const std::shared_ptr<const Epoch> epoch_ = sample_epoch();
  std::optional<Parts> parts_;
  std::map<Bytes, bool> is_dead_;
  std::uint64_t writes_ = 0;
};

}  // namespace

TEST_CASE("after a stop or a crash, a purge and the scan of a small bucket read little") {
  for (const bool is_clean : {true, false}) {
    CAPTURE(is_clean);
    Node node;
    node.fill();
    node.write(5000, small, false);
    node.write(5001, large, true);
    node.stop(is_clean);
    node.start();
    CHECK(node.share_of_scan() < 0.01);
    CHECK(node.records_of_purge() < 30);
    node.check_scan();
    node.check_purge();
  }
}

TEST_CASE("what an earlier release has written is found, and a purge learns its place") {
  Node node;
  node.fill();
  for (std::uint64_t n = 5000; n < 5400; ++n) node.write(n, large, false);
  node.rig.store->request_checkpoint();
  node.rig.settle();
  node.write(6000, small, false, false);
  node.write(6001, large, true, false);
  node.stop(true);
  node.start();
  CHECK(node.share_of_scan() > 1.0 / rig_partitions);
  node.check_scan();
  node.check_purge();
  CHECK(node.share_of_scan() < 0.01);
  node.stop(true);
  node.start();
  CHECK(node.share_of_scan() < 0.01);
  CHECK(node.records_of_purge() < 30);
  node.check_scan();
}

TEST_CASE("the note of a partition has its exact bytes, and a bad note hides no record") {
  Node node;
  node.write(0, small, true);
  node.stop(true);
  node.start();
  const std::uint64_t token = hash64("0");
  const PartitionId partition{static_cast<std::uint32_t>(token >> 60)};
  const std::uint64_t slice = token >> 52 & 255;
  Bytes key("slices/");
  ByteWriter(key).u32_sorted(partition.value);
  Bytes body;
  ByteWriter writer(body);
  writer.u8(1);
  writer.u64(node.rig.store->tree(partition)->root().hash);
  writer.raw("\1\1\1\2");  // one record; the buckets are known; one bucket; its id
  for (std::uint64_t word = 0; word < 4; ++word) {
    writer.u8(word == slice / 64 ? 1 : 0);
    if (word == slice / 64) writer.u8(static_cast<std::uint8_t>(slice % 64));
  }
  writer.u8(1);  // the times are known
  writer.varint(slice + 1);
  writer.u16(0);  // the slice is due at once, and no other follows
  const auto sealed = [](Bytes note) {
    ByteWriter(note).u64(hash64(note));
    return note;
  };
  CHECK(*node.rig.store->get(Space::meta, key) == sealed(body));

  for (std::size_t at = 0; at < body.size(); ++at) {
    Bytes flipped = sealed(body);
    flipped[at] ^= 1;
    for (const Bytes& bad : {flipped, sealed(body.substr(0, at))}) {
      CAPTURE(at);
      node.rig.store->request_checkpoint();  // stores the note that the last purge has made
      node.rig.settle();
      Write write{.space = Space::meta, .key = key, .value = bad};
      REQUIRE(node.rig.store->append({&write, 1}));
      node.stop(true);
      node.start();
      REQUIRE(*node.rig.store->get(Space::meta, key) == bad);
      node.check_scan();
      node.check_purge();
    }
  }
}

TEST_CASE("no crash makes a scan or a purge miss a record") {
  Random random(1);
  Node node;
  for (int round = 0; round < 40; ++round) {
    for (auto left = random.below(150); left > 0; --left) {
      node.write(random.below(3000), random.chance(0.1) ? small : large, random.chance(0.1));
    }
    if (random.chance(0.2)) node.check_purge();
    node.stop(random.chance(0.2));
    node.start();
    node.check_scan();
  }
  node.check_purge();
}

}  // namespace coterie::slice_book_test
