#include "node/shard/copies/living_page.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "node/shard/copies/record_writer.h"
#include "storage/fakes/memory_store.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

using namespace coterie;

namespace {

/// One copy with a series of records under one partition key.
struct Series {
  static constexpr Token token{42};
  static constexpr std::uint64_t never = UINT64_MAX;

  static Bytes key_of(std::uint64_t number, std::uint32_t bucket_id = 1) {
    const std::string sort_key = std::to_string(1'000'000 + number);
    return *encode_key({token, BucketId{bucket_id}, "series", sort_key});
  }

  /// Writes a value that is dead from `dead_ms` on. 0 writes a tombstone.
  void write(std::uint64_t number, std::uint64_t dead_ms, std::uint32_t bucket_id = 1) {
    const Dot dot{.actor = ActorId{1}, .sequence = ++writes};
    Record record;
    record.context.add(dot);
    if (dead_ms != 0) {
      record.siblings.push_back(
          {.dot = dot, .expires_ms = dead_ms == never ? 0 : dead_ms, .value = "value"});
    }
    const Bytes key = key_of(number, bucket_id);
    REQUIRE(writer.replace({.key = key, .record = encode_record(key, record)}));
    if (bucket_id == 1) dead_from[key] = dead_ms;
    leaves[key] = leaf_hash(key, digest(record));
  }

  /// Checks the hash of the dead records that the pages of a delete's scan leave out.
  void check_dead_hash(KeyRange range, std::uint64_t now_ms) {
    std::uint64_t rest = 0;
    for (const auto& [key, dead_ms] : dead_from) {
      if (key >= range.from && key < range.to && dead_ms <= now_ms) rest ^= leaves[key];
    }
    for (;;) {
      const wire::ReplicaScan message{
          .from = range.from, .to = range.to, .dead_at_ms = now_ms, .hashes_dead = true};
      const auto on_damage = [](BytesView, const Error& error) { return std::unexpected(error); };
      const CopyPage page =
          read_living_page({store, writer.dead_stretches(true), bucket, message, on_damage})
              .value();
      rest ^= page.dead_hash;
      if (!page.is_truncated) break;
      range.from = page.reach + '\0';
    }
    REQUIRE(rest == 0);
  }

  /// Returns the keys of the first `limit` living records. It asks for as many pages as it takes.
  std::vector<Bytes> read(KeyRange range, std::uint32_t limit, bool descends,
                          std::uint64_t now_ms) {
    std::vector<Bytes> keys;
    for (pages = 1;; ++pages) {
      const wire::ReplicaScan message{.from = range.from,
                                      .to = range.to,
                                      .limit_records = limit - static_cast<unsigned>(keys.size()),
                                      .descends = descends,
                                      .dead_at_ms = now_ms};
      const auto on_damage = [](BytesView, const Error& error) { return std::unexpected(error); };
      const CopyPage page =
          read_living_page({store, writer.dead_stretches(), bucket, message, on_damage}).value();
      for (const auto& entry : page.entries) keys.push_back(entry.key);
      if (!page.is_truncated || keys.size() == limit) return keys;
      const Bytes last = page.reach.empty() ? keys.back() : page.reach;
      descends ? range.to = last : range.from = last + '\0';
    }
  }

  [[nodiscard]] std::vector<Bytes> expected(const KeyRange& range, std::size_t limit, bool descends,
                                            std::uint64_t now_ms) const {
    std::vector<Bytes> keys;
    for (const auto& [key, dead_ms] : dead_from) {
      if (key >= range.from && key < range.to && dead_ms > now_ms) keys.push_back(key);
    }
    if (descends) std::ranges::reverse(keys);
    keys.resize(std::min(keys.size(), limit));
    return keys;
  }

  /// Returns how many records the store visits for the first living one.
  std::size_t cost_of_first(bool descends, std::uint64_t now_ms) {
    const std::size_t before = store.scanned_entries();
    CHECK(read(all, 1, descends, now_ms) == expected(all, 1, descends, now_ms));
    return store.scanned_entries() - before;
  }

  MemoryStore store{16};
  RecordWriter writer{store};
  Bucket bucket{.id = BucketId{1}};
  KeyRange all = range_of(token, BucketId{1}, "series");
  std::map<Bytes, std::uint64_t> dead_from;
  std::map<Bytes, std::uint64_t> leaves;
  std::uint64_t writes = 0;
  std::size_t pages = 0;
};

}  // namespace

TEST_CASE("pages hold exactly the living records, whatever was written into dead stretches") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Series series;
    std::uint64_t now_ms = 100'000;
    for (int step = 0; step < 150; ++step) {
      now_ms += random.below(300);
      const std::uint64_t first = random.below(200);
      if (random.chance(0.2)) {
        const std::uint64_t dead_ms = random.chance(0.5) ? 0 : now_ms + random.below(2000);
        for (std::uint64_t i = first; i < first + 40; ++i) series.write(i, dead_ms);
      } else if (random.chance(0.3)) {
        series.write(first, Series::never);
      }
      KeyRange range = series.all;
      if (random.chance(0.3)) range.from = Series::key_of(random.below(240));
      if (random.chance(0.3)) range.to = Series::key_of(random.below(240));
      const auto limit = static_cast<std::uint32_t>(1 + random.below(30));
      const bool descends = random.chance(0.5);
      // Coordinators have different clocks.
      const std::uint64_t asked_ms = now_ms + random.below(6000) - 3000;
      REQUIRE(series.read(range, limit, descends, asked_ms) ==
              series.expected(range, limit, descends, asked_ms));
      series.check_dead_hash(range, asked_ms);
    }
  }
}

TEST_CASE("dead records are passed in large steps, and only once") {
  for (const bool descends : {false, true}) {
    Series series;
    series.write(descends ? 0 : 10'001, Series::never);
    for (std::uint64_t i = 1; i <= 10'000; ++i) series.write(i, i % 2 == 0 ? 0 : 5000);
    CHECK(series.cost_of_first(descends, 9000) > 10'000);
    CHECK(series.pages == 3);
    CHECK(series.cost_of_first(descends, 9000) == 1);
    series.write(5000, 0);  // for example, a repair
    CHECK(series.cost_of_first(descends, 9000) == 2);
  }
}

TEST_CASE("the head of a queue costs the same however many records were taken") {
  Series series;
  for (std::uint64_t i = 0; i < 500; ++i) series.write(i, Series::never);
  for (std::uint64_t i = 0; i < 490; ++i) {
    series.write(i, 0);
    CHECK(series.cost_of_first(false, 9000) <= 18);
  }
}

TEST_CASE("a range delete costs the same however many records earlier ones have deleted") {
  Series series;
  for (std::uint64_t i = 0; i < 5000; ++i) series.write(i, 0);
  series.check_dead_hash(series.all, 9000);
  for (std::uint64_t i = 5000; i < 5020; ++i) {
    series.write(i, 0);
    const std::size_t before = series.store.scanned_entries();
    series.check_dead_hash({series.all.from, Series::key_of(i + 1)}, 9000);
    CHECK(series.store.scanned_entries() - before <= 2);
  }
}

TEST_CASE("the records of other buckets do not count towards a page's limit") {
  Series series;
  for (std::uint64_t i = 0; i < 100; ++i) series.write(i, Series::never, 2);
  series.write(0, Series::never, 3);
  series.bucket.id = BucketId{3};
  CHECK(series.read(range_of(PartitionId{0}, 16), 1, false, 9000) ==
        std::vector{Series::key_of(0, 3)});
  CHECK(series.pages == 1);
}
