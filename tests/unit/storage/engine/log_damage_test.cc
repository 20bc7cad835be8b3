#include <doctest/doctest.h>

#include <algorithm>

#include "storage/log/log_format.h"
#include "storage/records/key.h"
#include "tests/scale.h"
#include "tests/unit/storage/rig.h"

// Tests of logs whose files were cut, damaged, lost or replaced.

namespace coterie {

namespace {

constexpr std::uint64_t puts = 6;

/// Returns how far apart the tested bytes are. Sanitizers test only every seventh byte, to save
/// time.
std::size_t stride() {
  return test::is_small() ? 7 : 1;
}

/// A log with a few synced batches that are not in the table yet. Each batch has one put.
struct Written {
  std::string segment;
  std::map<std::string, Bytes> contents;
  std::uint64_t log_id = 0;
  // Where each batch ends; ends[0] is for the batch that opens the log.
  std::vector<std::size_t> ends;

  [[nodiscard]] const Bytes& bytes() const { return contents.at(segment); }
  /// Counts the puts before the first damage in `other`, a changed copy of the segment. Only
  /// headers and payloads are compared. Without other damage, the lists of partitions do not
  /// matter, and padding never does.
  [[nodiscard]] std::uint64_t whole(BytesView other) const {
    std::uint64_t count = 0;
    for (std::size_t batch = 0; batch < ends.size(); ++batch) {
      const auto from = batch == 0 ? 0 : ends[batch - 1];
      const auto header = log_format::read_header(BytesView(bytes()).substr(from), log_id);
      const auto size = log_format::header_bytes + header->payload_bytes;
      if (other.substr(std::min(from, other.size()), size) !=
          BytesView(bytes()).substr(from, size)) {
        break;
      }
      count = batch;
    }
    return count;
  }
};

/// Finds the ends of all batches in a segment by their headers.
std::vector<std::size_t> batch_ends(BytesView bytes, std::uint64_t log_id) {
  std::vector<std::size_t> ends;
  std::size_t at = 0;
  while (const auto header = log_format::read_header(bytes.substr(at), log_id)) {
    at += header->batch_bytes();
    ends.push_back(at);
  }
  return ends;
}

Written write_log(Rig& rig, bool rests = false) {
  rig.open();
  for (std::uint64_t i = 1; i <= puts; ++i) rig.put_synced(i % 4, i);
  for (int interval = 0; rests && interval < 2; ++interval) {
    rig.timers.advance(rig.options.interval_sync);
    rig.settle();
  }
  rig.kill();
  Written written{.contents = rig.disk.contents(), .log_id = rig.options.new_log_id};
  for (const auto& [name, bytes] : written.contents) {
    auto ends = batch_ends(bytes, rig.options.new_log_id);
    if (ends.empty()) continue;
    written.segment = name;
    written.ends = std::move(ends);
    if (rests) written.ends.pop_back();  // has no put, and only records the last sync
  }
  REQUIRE(written.ends.size() == puts + 1);
  return written;
}

/// Returns the records that exist after the first `count` puts.
std::map<Bytes, Bytes> after(std::uint64_t count) {
  std::map<Bytes, Bytes> expected;
  for (std::uint64_t i = 1; i <= count; ++i) {
    const auto key = record_key(i % 4);
    expected[key] = record_bytes(key, i, "value");
  }
  return expected;
}

PartitionId partition_of(std::uint64_t number) {
  const auto token = decode_key(record_key(number))->token;
  return PartitionId{static_cast<std::uint32_t>(token.value >> 60)};
}

bool is_damaged(const Store& store, PartitionId partition) {
  const auto damaged = store.status().damaged;
  return std::find(damaged.begin(), damaged.end(), partition) != damaged.end();
}

}  // namespace

TEST_CASE("a log cut at any byte holds exactly the batches before the cut") {
  Rig rig;
  const auto written = write_log(rig);
  for (std::size_t cut = 0; cut <= written.ends.back(); cut += stride()) {
    CAPTURE(cut);
    // After the cut, the file either ends or contains only zeros.
    for (const bool is_shorter : {false, true}) {
      auto contents = written.contents;
      auto& bytes = contents.at(written.segment);
      bytes.resize(cut);
      if (!is_shorter) bytes.resize(rig.options.segment_bytes, '\0');
      rig.disk.set_contents(contents);
      MemoryTable table;
      copy_table(rig.memory_table, table);
      rig.table = &table;
      rig.open();
      const auto whole = written.whole(contents.at(written.segment));
      CHECK(everything(*rig.store, Space::records) == after(whole));
      CHECK(rig.store->last().value == whole);
      check_trees(*rig.store);
      // A crash can leave such a log, so the store must not report damage. Only the very first
      // header is never missing after a crash.
      CHECK(rig.store->status().damaged.empty() == (cut >= log_format::header_bytes));
      rig.put_synced(9, 99);
      rig.kill();
      rig.open();
      CHECK(everything(*rig.store, Space::records).size() == after(whole).size() + 1);
      rig.kill();
    }
  }
  rig.table = &rig.memory_table;
}

TEST_CASE("no flipped bit replaces anything silently; damage is told where the log went on") {
  Rig rig;
  const auto written = write_log(rig);
  for (std::size_t at = 0; at < written.ends.back(); at += stride()) {
    const auto batch = static_cast<std::uint64_t>(
        std::upper_bound(written.ends.begin(), written.ends.end(), at) - written.ends.begin());
    for (int bit = 0; bit < 8; ++bit) {
      CAPTURE(at);
      CAPTURE(bit);
      auto contents = written.contents;
      auto& byte = contents.at(written.segment)[at];
      byte = static_cast<char>(byte ^ (1 << bit));
      rig.disk.set_contents(contents);
      MemoryTable table;
      copy_table(rig.memory_table, table);
      rig.table = &table;
      rig.open();
      const auto there = everything(*rig.store, Space::records);
      if (there == after(puts)) {
        // The damage hit padding, which nothing reads, or the opening batch, which holds nothing.
        // Or it hit the last batch, and was corrected.
        CHECK(rig.store->status().damaged.empty());
      } else {
        CHECK(there == after(batch == 0 ? 0 : batch - 1));
        for (auto lost = std::max<std::uint64_t>(batch, 1); lost <= puts; ++lost) {
          CHECK(is_damaged(*rig.store, partition_of(lost % 4)));
        }
        CHECK(rig.store->last().value == puts);
      }
      check_trees(*rig.store);
      rig.kill();
    }
  }
  rig.table = &rig.memory_table;
}

TEST_CASE("a bit that has flipped in the last batch is corrected on the disk") {
  Rig rig;
  const auto written = write_log(rig);
  auto contents = written.contents;
  contents.at(written.segment)[written.ends[puts - 1] + 100] ^= 1;
  rig.disk.set_contents(contents);
  rig.open();
  Random random(1);
  rig.lose_power(random, 0);
  rig.open();
  CHECK(everything(*rig.store, Space::records) == after(puts));
  CHECK(rig.store->status().damaged.empty());
}

TEST_CASE("a log at rest tells of its last sync: what is lost of that is damage, not a torn end") {
  Rig rig;
  const auto written = write_log(rig, true);
  for (std::size_t at = written.ends[puts - 1]; at < written.ends.back(); ++at) {
    CAPTURE(at);
    auto contents = written.contents;
    contents.at(written.segment)[at] ^= 1;
    rig.disk.set_contents(contents);
    MemoryTable table;
    copy_table(rig.memory_table, table);
    rig.table = &table;
    rig.open();
    // If all puts are still there, the changed byte was padding.
    const bool is_whole = everything(*rig.store, Space::records) == after(puts);
    CHECK(is_damaged(*rig.store, partition_of(puts % 4)) == !is_whole);
    if (!is_whole) CHECK(rig.store->last().value == puts);
    rig.kill();
  }
  rig.table = &rig.memory_table;
}

TEST_CASE("where a log rested, damage before that concerns whom it concerned") {
  Rig rig;
  rig.options.segment_bytes = 1 << 16;
  rig.options.overlay_records = 1000;
  rig.open();
  std::set<PartitionId> lost;
  for (std::uint64_t i = 1; i <= 60; ++i) {
    rig.put_synced(i % 4, i);
    if (i > 1) lost.insert(partition_of(i % 4));
    for (int interval = 0; i % 10 == 0 && interval < 2; ++interval) {
      rig.timers.advance(rig.options.interval_sync);
      rig.settle();
    }
  }
  CHECK(rig.store->status().syncs == 60 + 6);
  rig.kill();
  auto contents = rig.disk.contents();
  for (auto& [name, bytes] : contents) {
    const auto ends = batch_ends(bytes, rig.options.new_log_id);
    if (!ends.empty()) bytes[ends[1] + 100] ^= 1;  // damages the second put
  }
  rig.disk.set_contents(contents);
  rig.open();
  CHECK(rig.store->status().damaged == std::vector(lost.begin(), lost.end()));
}

TEST_CASE("the next start tells of what the one before found synced") {
  Rig rig;
  const auto written = write_log(rig);
  rig.open();
  rig.kill();
  auto contents = rig.disk.contents();
  contents.at(written.segment)[written.ends[puts - 1] + 100] ^= 1;  // damages the last put
  rig.disk.set_contents(contents);
  rig.open();
  CHECK(is_damaged(*rig.store, partition_of(puts % 4)));
  CHECK(rig.store->last().value == puts);
}

TEST_CASE("damage stays until the partition is refilled, and positions do not fall back") {
  Rig rig;
  const auto written = write_log(rig);
  auto contents = written.contents;
  contents.at(written.segment)[written.ends[2] + 100] ^= 1;  // damages the third put
  rig.disk.set_contents(contents);
  rig.open();
  CHECK(!rig.store->recovery_note().empty());
  CHECK(rig.store->last().value == puts);
  const auto damaged = rig.store->status().damaged;
  // The headers of the damaged batch and of later ones are whole. They name the partitions that
  // lost data.
  std::set<PartitionId> lost;
  for (std::uint64_t i = 3; i <= puts; ++i) lost.insert(partition_of(i % 4));
  REQUIRE(std::vector(lost.begin(), lost.end()) == damaged);

  const auto position = rig.put_synced(20, 20);
  CHECK(position.value == puts + 1);
  rig.kill();
  rig.open();
  CHECK(rig.store->status().damaged == damaged);
  CHECK(rig.store->recovery_note().empty());
  auto expected = after(2);
  expected[record_key(20)] = record_bytes(record_key(20), 20, "value");
  CHECK(everything(*rig.store, Space::records) == expected);

  REQUIRE(rig.store->clear_damage(damaged.front()));
  CHECK(rig.store->status().damaged.size() == damaged.size() - 1);
  rig.close();
  rig.open();
  CHECK(rig.store->status().damaged.size() == damaged.size() - 1);
  CHECK(!is_damaged(*rig.store, damaged.front()));
}

TEST_CASE("the end of an earlier damage, found in the log, hides none that is found with it") {
  Rig rig;
  const auto written = write_log(rig);
  auto contents = written.contents;
  contents.at(written.segment)[written.ends[2] + 100] ^= 1;  // damages the third put
  rig.disk.set_contents(contents);
  rig.open();
  const auto partition = partition_of(3);
  REQUIRE(is_damaged(*rig.store, partition));
  REQUIRE(rig.store->clear_damage(partition));
  CHECK(!is_damaged(*rig.store, partition));
  rig.put_synced(5, 50);
  const auto before = rig.disk.contents();
  for (std::uint64_t version = 60; version < 63; ++version) rig.put_synced(3, version);
  rig.kill();
  contents = rig.disk.contents();
  for (auto& [name, bytes] : contents) {
    const auto header = log_format::read_header(bytes, written.log_id);
    if (!header || header->run != 2) continue;
    const auto kept = batch_ends(before.at(name), written.log_id);
    bytes[kept.back() + log_format::header_bytes] ^= 1;  // damages the put of version 60
  }
  rig.disk.set_contents(contents);
  rig.open();
  CHECK(!rig.store->recovery_note().empty());
  CHECK(is_damaged(*rig.store, partition));
  rig.kill();
  rig.open();
  CHECK(is_damaged(*rig.store, partition));
  rig.close();  // close() moves everything to the table
  rig.open();
  CHECK(is_damaged(*rig.store, partition));

  REQUIRE(rig.store->clear_damage(partition));
  rig.close();
  rig.open();
  CHECK(!is_damaged(*rig.store, partition));
}

TEST_CASE("lost hints put no copy in doubt, what is lost of other spaces all of them") {
  const auto damaged_by = [](Space space, bool with_records) {
    Rig rig;
    rig.open();
    rig.put_synced(0, 1);
    const auto before = rig.disk.contents();
    for (std::uint64_t version = 2; version < 4; ++version) {
      Write other{.space = space, .key = "what another node lacks", .value = Bytes(version, 'v')};
      REQUIRE(rig.store->append({&other, 1}));
      if (with_records) rig.put(1, version);
      rig.store->request_sync();
      rig.settle();
    }
    rig.kill();
    auto contents = rig.disk.contents();
    for (auto& [name, bytes] : contents) {
      const auto ends = batch_ends(bytes, rig.options.new_log_id);
      if (ends.empty()) continue;
      const auto kept = batch_ends(before.at(name), rig.options.new_log_id);
      bytes[kept.back() + log_format::header_bytes] ^= 1;  // damages the next batch
    }
    rig.disk.set_contents(contents);
    rig.open();
    CHECK(!rig.store->recovery_note().empty());
    return rig.store->status().damaged;
  };
  CHECK(damaged_by(Space::hints, true) == std::vector{partition_of(1)});
  CHECK(damaged_by(Space::hints, false).empty());
  CHECK(damaged_by(Space::meta, true).size() == rig_partitions);
  CHECK(damaged_by(Space::meta, false).size() == rig_partitions);
}

TEST_CASE("damage below the table's position takes nothing back") {
  for (const bool goes_on : {false, true}) {
    Rig rig;
    rig.options.segment_bytes = 1 << 16;
    const auto written = write_log(rig);
    rig.open();
    rig.timers.advance(rig.options.overlay_age);
    rig.settle();
    CHECK(rig.memory_table.position()->value == puts);
    if (goes_on) rig.put_synced(8, 8);
    rig.kill();
    auto contents = rig.disk.contents();
    contents.at(written.segment)[written.ends[2] + 100] ^= 1;
    // If the log does not go on after the damage, this removes the segments of the second run. Then
    // no intact batch follows the damaged one.
    std::erase_if(contents, [&](const auto& file) {
      const auto header = log_format::read_header(file.second, written.log_id);
      return header && header->run == 2 && !goes_on;
    });
    rig.disk.set_contents(contents);
    rig.open();
    auto expected = after(puts);
    if (goes_on) expected[record_key(8)] = record_bytes(record_key(8), 8, "value");
    CHECK(everything(*rig.store, Space::records) == expected);
    CHECK(rig.store->status().damaged.empty());
    CHECK(rig.store->last().value == puts + (goes_on ? 1 : 0));
    check_trees(*rig.store);
  }
}

TEST_CASE("damage below the table's position hides what lies above it") {
  // The damage is in the payload of a batch, or in the header that begins the segment.
  for (const bool at_beginning : {false, true}) {
    Rig rig;
    rig.options.segment_bytes = 1 << 16;
    rig.open();
    for (std::uint64_t i = 1; i <= puts; ++i) rig.put_synced(i % 4, i);
    rig.timers.advance(rig.options.overlay_age);
    rig.settle();
    rig.put_synced(8, 8);
    rig.kill();
    auto contents = rig.disk.contents();
    for (auto& [name, bytes] : contents) {
      const auto ends = batch_ends(bytes, rig.options.new_log_id);
      if (!ends.empty()) bytes[at_beginning ? 20 : ends[2] + 100] ^= 1;
    }
    rig.disk.set_contents(contents);
    rig.open();
    CHECK(everything(*rig.store, Space::records) == after(puts));
    CHECK(rig.store->status().damaged.size() == rig_partitions);
    CHECK(rig.store->last().value == puts + 1);
    rig.put_synced(9, 9);
    rig.kill();
    rig.open();
    CHECK(everything(*rig.store, Space::records).size() == after(puts).size() + 1);
    CHECK(rig.store->recovery_note().empty());
  }
}

TEST_CASE("a log older than its table, or none, is damage of everything") {
  for (const bool is_lost : {false, true}) {
    Rig rig;
    const auto written = write_log(rig);
    rig.open();
    rig.put_synced(1, 50);
    rig.close();  // close() moves everything to the table
    rig.disk.set_contents(is_lost ? std::map<std::string, Bytes>() : written.contents);
    rig.open();
    CHECK(rig.store->status().damaged.size() == rig_partitions);
    CHECK(rig.store->last().value == puts + 1);
    CHECK(everything(*rig.store, Space::records).size() == 4);
    rig.put_synced(30, 30);
    rig.close();
    rig.open();
    CHECK(rig.store->status().damaged.size() == rig_partitions);
    CHECK(everything(*rig.store, Space::records).size() == 5);
  }
}

TEST_CASE("a table without its log's note begins a log of its own") {
  Rig rig;
  const auto written = write_log(rig);
  MemoryTable table;
  rig.table = &table;
  rig.options.new_log_id = 0xbeef;
  rig.open();
  CHECK(everything(*rig.store, Space::records).empty());
  rig.put_synced(1, 1);
  rig.kill();
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 1);
  rig.kill();
}

TEST_CASE("data of other partitions or shards are refused, and so is a newer format") {
  Rig rig;
  write_log(rig);
  rig.options.partitions = 32;
  CHECK(rig.try_open().error().code == ErrorCode::invalid_argument);
  rig.options.partitions = rig_partitions;
  rig.options.shards = 2;
  CHECK(rig.try_open().error().code == ErrorCode::invalid_argument);
  rig.options.shards = 1;
  rig.open();
  rig.kill();

  Bytes note(**rig.memory_table.get(Space::meta, "store/log"));
  note[0] = 3;
  const Table::Entry newer{.space = Space::meta, .key = "store/log", .value = note};
  REQUIRE(rig.memory_table.commit({&newer, 1}, LogPosition{}));
  CHECK(rig.try_open().error().code == ErrorCode::unsupported_version);
  note.resize(5);
  const Table::Entry torn{.space = Space::meta, .key = "store/log", .value = note};
  REQUIRE(rig.memory_table.commit({&torn, 1}, LogPosition{}));
  CHECK(rig.try_open().error().code == ErrorCode::unsupported_version);
}

TEST_CASE("a batch of a newer format is not taken for the log's end") {
  Rig rig;
  const auto written = write_log(rig);
  log_format::Header header{
      .version = log_format::version + 1, .log_id = rig.options.new_log_id, .run = 1};
  Bytes batch(log_format::header_bytes, '\0');
  log_format::finish_batch(batch, header, {});
  auto contents = written.contents;
  contents.at(written.segment).replace(written.ends.back(), batch.size(), batch);
  rig.disk.set_contents(contents);
  CHECK(rig.try_open().error().code == ErrorCode::unsupported_version);
}

}  // namespace coterie
