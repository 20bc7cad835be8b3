// Each reader of the store passes a long stretch of erased keys in pages, and misses no living key.

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "node/shard/copies/living_page.h"
#include "node/transfer/anti_entropy/range_contents.h"
#include "node/transfer/hinted_handoff/hint_book.h"
#include "storage/walker.h"
#include "tests/unit/index/rig.h"
#include "tests/unit/storage/rig.h"

namespace coterie::erased_stretches_test {
namespace {

constexpr std::size_t page = limits::range_scan_entries;
constexpr std::size_t count = 3 * page;
constexpr BucketId bucket_id = index::rig::shop;

/// Some of the living keys lie where the pages of either direction end.
bool lives(std::size_t number) {
  return number == page || number == count - page - 1 || number == count - 1;
}

std::string name_of(std::size_t number) {
  return std::to_string(100'000 + number);
}

Bytes key_of(std::size_t number) {
  return encode_key({Token{42}, bucket_id, "queue", name_of(number)}).value();
}

/// A real store, in which no checkpoint comes unasked.
struct Erased {
  Erased() {
    rig.use_runs(1U << 22);
    rig.options.segment_bytes = 1U << 24;
    rig.options.overlay_records = rig.options.checkpoint_part = 1'000'000;
    rig.options.batch_writes = 1000;
    rig.options.batch_bytes = 1U << 20;
    rig.open();
  }

  void append(Write write) { REQUIRE(rig.store->append({&write, 1})); }
  /// Stops before a merge can remove the markers.
  void checkpoint() {
    rig.store->request_checkpoint();
    rig.store->request_sync();
    for (int steps = 0; rig.store->status().overlay_records > 0; ++steps) {
      REQUIRE(steps < 1000);
      rig.timers.advance(Duration::zero());
      for (WorkerByHand* worker : {&rig.commit, &rig.checkpoint}) {
        worker->run();
        worker->tell();
      }
    }
  }
  /// Calls `write` for all numbers, and then `erase` for those that do not live.
  void fill(const auto& write, const auto& erase) {
    for (std::size_t number = 0; number < count; ++number) write(number);
    bool has_markers = false;
    SUBCASE("only the overlay knows the keys") {}
    SUBCASE("the erasures are in the overlay") {
      checkpoint();
    }
    SUBCASE("the erasures are markers of the table") {
      checkpoint();
      has_markers = true;
    }
    for (std::size_t number = 0; number < count; ++number) {
      if (!lives(number)) erase(number);
    }
    if (has_markers) checkpoint();
  }
  void fill_records() {
    const auto write_of = [](std::size_t number, bool is_erasure) {
      const Bytes key = key_of(number);
      const Bytes record = record_bytes(key, 1, "value");
      const std::uint64_t hash = stored_leaf_hash(key, record);
      return is_erasure ? Write{.key = key, .old_leaf_hash = hash}
                        : Write{.key = key, .value = record, .new_leaf_hash = hash};
    };
    fill([&](std::size_t number) { append(write_of(number, false)); },
         [&](std::size_t number) { append(write_of(number, true)); });
  }

  Rig rig;
  const KeyRange all = range_of(Token{42}, bucket_id, "queue");
  const std::vector<Bytes> living{key_of(page), key_of(count - page - 1), key_of(count - 1)};
};

}  // namespace

TEST_CASE_FIXTURE(Erased, "a client's scan passes erased records in pages") {
  fill_records();
  const Bucket bucket{.id = bucket_id};
  const auto on_damage = [](BytesView, const Error& error) { return std::unexpected(error); };
  for (const bool descends : {false, true}) {
    DeadStretches stretches;
    std::vector<Bytes> found;
    std::size_t pages = 1;
    for (KeyRange range = all; pages < 100; ++pages) {
      const wire::ReplicaScan message{.from = range.from,
                                      .to = range.to,
                                      .bucket = bucket_id,
                                      .descends = descends,
                                      .dead_at_ms = 9000};
      const auto read = read_living_page({*rig.store, stretches, bucket, message, on_damage});
      for (const auto& entry : read.value().entries) found.push_back(entry.key);
      if (!read->is_truncated) break;
      descends ? range.to = read->reach : range.from = read->reach + '\0';
    }
    if (descends) std::ranges::reverse(found);
    CHECK(found == living);
    CHECK(pages >= 3);
  }
}

TEST_CASE_FIXTURE(Erased, "a comparison passes erased records in pages") {
  fill_records();
  std::vector<Bytes> found;
  std::size_t pages = 0;
  for (KeyRange range = all; !range.from.empty() && pages < 100; ++pages) {
    const auto contents = transfer::read_range(*rig.store, range, {}).value();
    for (const auto& entry : contents.entries) found.push_back(entry.key);
    range.from = contents.covered_to;
  }
  CHECK(found == living);
  CHECK(pages >= 3);
}

TEST_CASE_FIXTURE(Erased, "a query passes erased entries in pages") {
  const auto epoch = index::rig::with_index(index::rig::epoch_of(), {"n"});
  index::Indexes indexes(*rig.store, epoch->members().front().id);
  indexes.set_epoch(epoch);
  index::KeptIndex& kept = indexes.kept().begin()->second;
  kept.progress.phase = index::Phase::ready;
  const auto change = [&](bool is_erasure, std::size_t number) {
    const Bytes key = key_of(number);
    const Bytes record = record_bytes(key, 1, "{\"n\":" + name_of(number) + "}");
    const std::uint64_t hash = stored_leaf_hash(key, record);
    const Write write = is_erasure ? Write{.key = key, .old_leaf_hash = hash}
                                   : Write{.key = key, .value = record, .new_leaf_hash = hash};
    std::vector<Write> batch;
    indexes.draft({&write, 1}, batch);
    batch.push_back(write);
    REQUIRE(rig.store->append(batch));
    indexes.confirm();
  };
  fill(std::bind_front(change, false), std::bind_front(change, true));
  for (const bool descends : {false, true}) {
    std::vector<Bytes> found;
    std::size_t pages = 1;
    for (KeyRange range{{}, "\xff"}; pages < 100; ++pages) {
      const wire::IndexScan scan{
          .ranges = {{range.from, range.to}}, .limit_records = 10, .descends = descends};
      index::KeptIndex::Page read;
      REQUIRE(kept.read(*rig.store, scan, read));
      for (const auto& entry : read.reply.entries) found.emplace_back(entry.key);
      if (read.reply.next.empty()) break;
      descends ? range.to = Bytes(read.reply.next) + '\0' : range.from = read.reply.next;
    }
    if (descends) std::ranges::reverse(found);
    CHECK(found == living);
    CHECK(pages >= 3);
  }
}

TEST_CASE_FIXTURE(Erased, "listing and dropping hints passes delivered ones in pages") {
  constexpr NodeId target{.high = 1, .low = 1};
  transfer::HintBook book(*rig.store, {});
  while (book.has_work()) REQUIRE(book.work());
  fill([&](std::size_t number) { book.leave(target, {}, name_of(number), WallTime()); },
       [&](std::size_t number) { book.erase(target, {}, name_of(number)); });
  constexpr std::size_t pages_least = count / limits::walk_page_entries - 1;
  std::size_t found = 0;
  std::size_t pages = 0;
  for (Bytes from; pages == 0 || (!from.empty() && pages < 100); ++pages) {
    const auto read = book.counts().page(target, from, 10).value();
    found += read.keys.size();
    from = read.next;
  }
  CHECK(found == living.size());
  CHECK(pages >= pages_least);
  book.forget(target, {});
  for (pages = 0; book.has_work() && pages < 100; ++pages) REQUIRE(book.work());
  CHECK(book.counts().all().hints == 0);
  CHECK(pages >= pages_least);
}

}  // namespace coterie::erased_stretches_test
