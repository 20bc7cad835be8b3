#include <doctest/doctest.h>

#include <algorithm>
#include <numeric>
#include <set>

#include "base/codec.h"
#include "base/hash.h"
#include "tests/unit/storage/rig.h"

namespace coterie::streamed_test {
namespace {

/// Returns the numbers below `count` in the order of their keys.
std::vector<std::uint64_t> in_key_order(std::uint64_t count) {
  std::vector<std::uint64_t> numbers(count);
  std::iota(numbers.begin(), numbers.end(), 0);
  std::ranges::sort(numbers, {}, record_key);
  return numbers;
}

LogPosition stream(Rig& rig, std::uint64_t number, std::string value) {
  Write write = record_write(*rig.store, number, std::pair(1, std::move(value)));
  write.is_streamed = true;
  return rig.store->append({&write, 1}).value();
}

/// Streams records with a cursor, reads and writes some of them, and loses power at any step.
class StreamTrial {
 public:
  explicit StreamTrial(std::uint64_t seed) : random_(seed) {
    rig_.options.checkpoint_part = 1 + random_.below(8);
    rig_.use_runs(1500);
    if (seed % 3 == 0) rig_.options.encryption.keys = {{1}};
    rig_.open_for_values();
  }

  void run() {
    while (cursor_ < numbers_.size()) {
      const std::uint64_t draw = random_.below(200);
      if (draw < 60) {
        stream_next();
      } else if (draw < 75) {
        touch();
      } else if (draw < 115) {
        rig_.timers.advance(std::chrono::milliseconds(random_.below(20)));
        (void)(rig_.commit.run(), rig_.commit.tell());
      } else if (draw < 197) {
        random_.chance(0.5) ? (void)rig_.checkpoint.run() : (void)rig_.checkpoint.tell();
      } else if (crashes_left_ > 0) {
        --crashes_left_;
        crash();
      }
    }
  }

 private:
  void stream_next() {
    const std::uint64_t number = numbers_[cursor_++];
    if (value_at(*rig_.store, number) == "absent") {
      stream(rig_, number, noise(number, random_.chance(0.05) ? 5000 : 40));
    }
    Write write{.space = Space::meta, .key = "t", .value = std::to_string(cursor_)};
    write.is_streamed = true;
    REQUIRE(rig_.store->append({&write, 1}));
  }

  /// Reads or writes a record near the cursor, and notes on what the answer would rest.
  void touch() {
    const std::uint64_t number = numbers_[cursor_ - std::min(cursor_, random_.below(6))];
    if (random_.chance(0.3)) rig_.put(number, ++version_);
    const auto stored = rig_.store->read(Space::records, record_key(number)).value();
    if (stored.value) answers_.emplace_back(number, stored.rests_on);
    rig_.store->request_sync();
  }

  void crash() {
    std::erase_if(answers_, [this](auto& answer) { return answer.second > rig_.store->synced(); });
    rig_.lose_power(random_, random_.chance(0.5) ? 0 : 0.5);
    rig_.open_for_values();
    const auto records = everything(*rig_.store, Space::records);
    cursor_ = std::stoull(rig_.store->get(Space::meta, "t")->value_or("0"));
    for (std::uint64_t i = 0; i < cursor_; ++i) REQUIRE(records.contains(record_key(numbers_[i])));
    for (const auto& [number, position] : answers_) REQUIRE(records.contains(record_key(number)));
    answers_.clear();
    check_trees(*rig_.store);
  }

  Rig rig_;
  Random random_;
  const std::vector<std::uint64_t> numbers_ = in_key_order(300);
  std::uint64_t cursor_ = 0;
  std::uint64_t version_ = 1;
  int crashes_left_ = 15;  // otherwise the stream may never end
  std::vector<std::pair<std::uint64_t, LogPosition>> answers_;
};

}  // namespace

TEST_CASE("a power loss keeps the streamed records below the cursor, and those that were read") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    StreamTrial(seed).run();
  }
}

TEST_CASE("streamed records pass neither the log nor a merge") {
  Rig rig;
  rig.use_runs(20'000);
  rig.options.overlay_records = 100;
  rig.options.checkpoint_part = 100;
  rig.open();
  std::set<std::uint64_t> files;
  std::uint64_t written_bytes = 0;
  LogPosition last;
  for (const std::uint64_t number : in_key_order(3000)) {
    last = stream(rig, number, noise(number, 200));
    rig.settle();
    for (const auto version = rig.run_table->version();
         const runs::Run& run : version->runs(Space::records)) {
      for (const runs::RunFile* file : run.files()) {
        if (files.insert(file->facts().number).second) written_bytes += file->facts().entry_bytes;
      }
    }
  }
  CHECK(rig.store->last().value < 100);
  CHECK(written_bytes < 3000 * 320);
  last = stream(rig, 3000, "the last");
  CHECK(rig.store->checkpointed() < last);
  rig.store->request_checkpoint();
  rig.settle();
  CHECK(rig.store->checkpointed() >= last);
  rig.kill();
  rig.open();
  CHECK(rig.store->status().records == 3001);
}

TEST_CASE("the sizes of partitions are known right after a start") {
  Rig rig;
  rig.open();
  for (std::uint64_t n = 0; n < 400; ++n) {
    const bool is_heavy = partition_of_key(record_key(n), rig_partitions).value == 3;
    rig.put_synced(n, 1, noise(n, is_heavy ? 1000 : 10));
  }
  const auto before = rig.store->partition_bytes();
  rig.close();
  rig.open();
  const auto after = rig.store->partition_bytes();
  CHECK(std::ranges::equal(before, after, {}, &PartitionBytes::bytes, &PartitionBytes::bytes));
}

TEST_CASE("the stored sizes have their exact bytes") {
  Rig rig;
  rig.open();
  rig.put_synced(0, 1, "value");
  const PartitionBytes size = rig.store->partition_bytes().at(0);
  rig.close();
  rig.open();
  Bytes rows;
  for (const std::uint64_t number : {std::uint64_t{size.partition.value}, 1UL, size.bytes, 0UL}) {
    ByteWriter(rows).varint(number);
  }
  Bytes expected("\1");
  ByteWriter(expected).u64(hash64(rows));
  CHECK(*rig.store->get(Space::meta, "store/sizes") == expected + rows);
}

}  // namespace coterie::streamed_test
