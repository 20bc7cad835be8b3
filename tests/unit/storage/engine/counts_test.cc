#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "base/codec.h"
#include "base/hash.h"
#include "redis_formats/record_roles.h"
#include "redis_formats/records.h"
#include "storage/counts/shard_counts.h"
#include "storage/counts/weight.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "tests/unit/storage/rig.h"

namespace coterie::counts_test {
namespace {

Bytes key_of(std::uint64_t number, BytesView sort_key = {}) {
  const BucketId bucket{static_cast<std::uint32_t>(1 + number % 3)};
  return *encode_key({Token{Random(number).next()}, bucket, std::to_string(number), sort_key});
}

Bytes head_of(BytesView name) {
  Bytes out(1, redis::key_mark);
  ByteWriter(out).u64_sorted(hash64(name));
  return out.append(name);
}

Ballot ballot_of(std::uint64_t counter) {
  return {.configuration = ConfigurationNumber{1}, .counter = counter, .coordinator = RunId{1}};
}

/// A store that gets random records of all kinds.
struct Counted : Rig {
  explicit Counted(std::uint64_t seed) : random(seed) {
    use_runs(1U << 16);
    open_for_values();
  }

  Bytes versions(BytesView key) {
    const std::string value(random.below(8) == 0 ? 5000 + random.below(99) : random.below(40), 'v');
    Record record;
    for (std::uint64_t actor = 1, last = random.below(3); actor <= last; ++actor) {
      record.siblings.push_back({.dot = {.actor = ActorId{actor}, .sequence = version},
                                 .expires_ms = random.below(2) * (1 + random.below(1000)),
                                 .value = value});
      record.context.add(record.siblings.back().dot);
    }
    record.context.add({.actor = ActorId{9}, .sequence = version});
    return encode_record(key, record);
  }
  Bytes contents(BytesView key) {
    const Bytes head = head_of("name");
    const std::string value(1 + random.below(random.below(8) == 0 ? 6000 : 40), '\1');
    Register out{.accepted = ballot_of(version), .flushes = random.below(3)};
    if (random.below(4) != 0) out.entries.push_back({head, 1, random.below(3), value, {}});
    if (random.below(4) == 0) out.entries.push_back({"plain", 1, 0, value, {}});
    if (random.below(8) == 0) out.marks.lock = {.home = "home"};
    return encode_register(key, out);
  }
  void write(std::uint64_t number, bool erases) {
    ++version;
    Write out{.key = key_of(number)};
    if (!erases) out.value = number % 3 == 0 ? contents(out.key) : versions(out.key);
    const auto old = store->get(Space::records, out.key).value();
    out.old_leaf_hash = stored_leaf_hash(out.key, old);
    out.new_leaf_hash = stored_leaf_hash(out.key, out.value);
    if (old && random.below(2) == 0) out.old_weight = weigh(redis::record_roles, out.key, *old);
    REQUIRE(store->append({&out, 1}));
  }
  void reopen() {
    open();
    store->set_packing({.compression_of =
                            [](Space, BytesView key) {
                              return key.back() % 2 == 0 ? Compression::lz4 : Compression::none;
                            },
                        .allows_value_files = true});
  }

  /// Compares the counts with those of all stored records.
  void check_counts() {
    ShardCounts fresh(rig_partitions);
    for (const auto& [key, record] : everything(*store, Space::records)) {
      fresh.change(key, {}, weigh(redis::record_roles, key, record));
    }
    const ShardCounts& kept = *store->counts();
    REQUIRE_FALSE(kept.wants_recount());
    for (BucketId bucket{1}; bucket.value <= 3; ++bucket.value) {
      for (PartitionId at; at.value < rig_partitions; ++at.value) {
        auto [living, leftovers] = kept.of(at, bucket, 1);
        const auto expected = fresh.of(at, bucket, 1);
        REQUIRE(living.first_expiry_ms <= expected.living.first_expiry_ms);
        REQUIRE((living.first_expiry_ms == 0) == (expected.living.first_expiry_ms == 0));
        living.first_expiry_ms = expected.living.first_expiry_ms;
        REQUIRE(living == expected.living);
        REQUIRE(leftovers == expected.leftovers);
      }
      REQUIRE(kept.total(bucket, 1) == fresh.total(bucket, 1));
    }
  }

  Random random;
  std::uint64_t version = 0;
};

TEST_CASE("a key weighs its name, its value and a fixed overhead") {
  const Bytes key = key_of(123);
  CHECK(weigh(redis::record_roles, key, record_bytes(key, 1, "value")).counts ==
        RecordCounts{.records = 1, .heads = 1, .bytes = 3 + 5 + 64});
  Record tombstone;
  tombstone.context.add({.actor = ActorId{1}, .sequence = 1});
  CHECK(weigh(redis::record_roles, key, encode_record(key, tombstone)) == Weight());

  const Bytes head = head_of("123");
  Register contents{.accepted = ballot_of(1),
                    .entries = {{.sort_key = head, .expires_ms = 7, .value = "\1value"}},
                    .clients = {{.id = 1, .outcomes = {{.number = 1, .reply = "an answer"}}}},
                    .flushes = 2};
  const Weight weight = weigh(redis::record_roles, key, encode_register(key, contents));
  CHECK(weight.counts == RecordCounts{1, 1, 1, 1, 3 + 5 + 64});
  CHECK(std::tuple(weight.first_expiry_ms, weight.flushes) == std::tuple(7U, 2U));
  contents.entries.clear();
  CHECK(weigh(redis::record_roles, key, encode_register(key, contents)) == Weight());
}

TEST_CASE("the counts equal a recount after random writes, checkpoints and power losses") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    Counted rig(seed);
    for (int step = 1; step <= 600; ++step) {
      rig.write(rig.random.below(90), rig.random.below(6) == 0);
      if (rig.random.below(20) == 0) rig.settle();
      // A power loss may then fall between two parts of a checkpoint.
      if (rig.random.below(4) == 0) {
        rig.store->request_sync();
        rig.store->flush();
        while (rig.commit.run()) rig.commit.tell();
        if (rig.checkpoint.run()) rig.checkpoint.tell();
      }
      if (step % 40 != 0) continue;
      rig.check_counts();
      rig.lose_power(rig.random, 0.5);
      rig.reopen();
      rig.check_counts();
    }
  }
}

TEST_CASE("data without stored counts is counted once, while writes go on") {
  Counted rig(5);
  for (std::uint64_t number = 0; number < 200; ++number) {
    rig.write(number, false);
    rig.settle();
  }
  rig.close();
  rig.reopen();
  std::map<Bytes, Bytes> stored = everything(*rig.store, Space::meta);
  std::erase_if(stored, [](const auto& each) { return !each.first.starts_with("store/counts/"); });
  REQUIRE(stored.size() == rig_partitions);
  for (const auto& [key, value] : stored) {
    // A release that does not count leaves no counts, or outdated ones.
    Write write{.space = Space::meta, .key = key};
    if (key.back() % 2 == 0) write.value = stored.rbegin()->second;
    REQUIRE(rig.store->append({&write, 1}));
  }
  rig.close();
  rig.reopen();
  CHECK_FALSE(rig.store->counts()->is_counted(PartitionId{0}));
  CHECK_FALSE(rig.store->counts()->is_counted(PartitionId{1}));
  for (int step = 0; step < 10; ++step) {
    rig.write(rig.random.below(200), step % 3 == 0);
    rig.timers.advance(limits::deepening_pause);
    rig.settle();
  }
  rig.rest();
  rig.check_counts();
  rig.kill();
  rig.reopen();
  rig.check_counts();
}

TEST_CASE("a recount takes the writes before and after its place") {
  ShardCounts counts(1);
  const Weight one{.counts = {.records = 1, .bytes = 10}, .hash = 1};
  const auto key = [](std::uint64_t token) {
    return *encode_key({Token{token}, BucketId{1}, "k", ""});
  };
  counts.distrust(PartitionId{0});
  REQUIRE(counts.unread());
  counts.recount(key(2), one);
  counts.change(key(1), {}, one);
  counts.change(key(2), one, {});
  counts.change(key(3), {}, one);
  counts.change(key(4), one, {});
  counts.recount(key(3), one);
  counts.end_recount_page({});
  CHECK(counts.is_counted(PartitionId{0}));
  CHECK(counts.total(BucketId{1}, 0) == RecordCounts{.records = 2, .bytes = 20});
}

TEST_CASE("a write after a flush moves its record to another row") {
  ShardCounts counts(1);
  const Bytes key = *encode_key({Token{1}, BucketId{1}, "k", ""});
  const Weight old{.counts = {.records = 1, .bytes = 10}, .hash = 1, .flushes = 0};
  const Weight fresh{.counts = {.records = 1, .bytes = 20}, .hash = 2, .flushes = 1};
  counts.change(key, {}, old);
  counts.change(key, old, fresh);
  REQUIRE(counts.rows(PartitionId{0}).size() == 1);
  CHECK(counts.rows(PartitionId{0})[0].sum == fresh);
  CHECK(counts.is_counted(PartitionId{0}));
  counts.change(key, old, fresh);
  CHECK_FALSE(counts.is_counted(PartitionId{0}));
}

TEST_CASE("the sum of a shard shows the expiries and leftovers of all its partitions") {
  ShardCounts counts(2);
  const Bytes first = *encode_key({Token{1}, BucketId{1}, "k", ""});
  const Bytes second = *encode_key({Token{UINT64_MAX}, BucketId{1}, "k", ""});
  const Weight expiring{.counts = {.records = 1, .expiring_records = 1}, .first_expiry_ms = 5};
  counts.change(first, {}, expiring);
  counts.change(second, {}, {.counts = {.records = 1}, .flushes = 0});
  CHECK(counts.of_shard(BucketId{1}, 1).living.first_expiry_ms == 5);
  CHECK(counts.of_shard(BucketId{1}, 1).leftovers.records == 1);
  counts.change(first, expiring, {});
  CHECK(counts.of_shard(BucketId{1}, 1).living.first_expiry_ms == 0);
}

TEST_CASE("the repair of a damaged record has its partition counted again") {
  Counted rig(6);
  for (std::uint64_t number = 0; number < 50; ++number) {
    rig.write(number, false);
    rig.settle();
  }
  Write repair{.key = key_of(1), .replaces_damaged = true};
  repair.value = record_bytes(repair.key, 999, "repaired");
  REQUIRE(rig.store->append({&repair, 1}));
  CHECK(rig.store->counts()->wants_recount());
  rig.rest();
  rig.check_counts();
}

}  // namespace
}  // namespace coterie::counts_test
