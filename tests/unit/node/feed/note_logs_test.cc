#include "node/feed/note_logs.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "node/shard/copies/record_writer.h"
#include "ring/bucket_entries.h"
#include "ring/feeds.h"
#include "ring/transition/entries.h"
#include "storage/fakes/memory_store.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "tests/unit/node/samples.h"

namespace coterie::feed {
namespace {

using namespace std::chrono_literals;
using Keys = std::vector<std::string>;

/// A wall clock that the test moves.
struct NoteClock final : Clock {
  [[nodiscard]] Instant now() const override { return {}; }
  [[nodiscard]] WallTime wall_now() const override { return time; }
  WallTime time{24h};
};

/// A shard whose two buckets keep their changes for an hour.
struct NoteWorld {
  NoteWorld() {
    set_feed("commit", 1h);
    set_feed("interval", 1h);
    start();
  }

  void set_feed(const char* bucket, std::chrono::seconds keep) {
    EpochContents next = transition::following(*epoch);
    REQUIRE(set_bucket(next, bucket, {.feed_keep = keep}));
    carry_feeds(epoch->contents(), next);
    epoch = std::make_shared<const Epoch>(*Epoch::make(next));
    if (logs) logs->set_epoch(epoch);
  }
  void start(std::uint64_t power_loss = 0) {
    logs.emplace(*store, clock,
                 NoteLogs::Options{.self = node_id(1), .stamp = ++runs, .power_loss = power_loss});
    logs->set_epoch(epoch);
    writer.emplace(*store).set_notes(*logs);
  }
  Result<LogPosition> put(const std::string& name, std::uint32_t bucket = 1) {
    const BucketId id{bucket};
    const Bytes key = *encode_key({epoch->token(id, name), id, name, {}});
    const Bytes record = encode_record(key, Record{});
    return writer->replace({.key = key, .record = record, .new_leaf_hash = ++writes});
  }
  [[nodiscard]] wire::Notes asking(wire::NotePlace after, std::uint32_t bucket = 1) const {
    return {.bucket = BucketId{bucket},
            .since = epoch->bucket(BucketId{bucket})->feed.since,
            .after = after,
            .end_partition = epoch->partitions()};
  }
  /// Returns the keys of the notes, and keeps the rest of the answer in `reply`.
  Keys read(wire::NotePlace after, std::uint32_t bucket = 1) {
    NoteLogs::Page page;
    REQUIRE(logs->read(asking(after, bucket), page));
    Keys keys;
    for (const wire::Note& note : page.reply.notes) keys.emplace_back(note.partition_key);
    reply = page.reply;
    return keys;
  }
  wire::NotePlace end(std::uint32_t bucket = 1) {
    (void)read({}, bucket);
    return reply.reached;
  }
  void trim(std::uint64_t room_bytes = UINT64_MAX) {
    while (*logs->trim(room_bytes)) continue;
  }
  [[nodiscard]] std::size_t stored() const {
    std::size_t count = 0;
    REQUIRE(store->scan(Space::hints, {}, {}, [&](BytesView, BytesView) { return ++count > 0; }));
    return count;
  }
  void overwrite(Bytes key, std::optional<Bytes> value) {
    Write write{.space = Space::hints, .key = std::move(key), .value = std::move(value)};
    REQUIRE(store->append({&write, 1}));
  }

  std::shared_ptr<const Epoch> epoch = sample_epoch();
  NoteClock clock;
  std::optional<MemoryStore> store{std::in_place, 16};
  std::optional<NoteLogs> logs;
  std::optional<RecordWriter> writer;
  wire::NotesReply reply;
  std::uint64_t runs = 0;
  std::uint64_t writes = 0;
};

TEST_CASE_FIXTURE(NoteWorld, "a note is stored in the append of its record, and survives a start") {
  const LogPosition before = store->last();
  REQUIRE(put("a"));
  CHECK(store->last().value == before.value + 1);
  const wire::NotePlace after_a = end();
  REQUIRE(put("other", 2));
  REQUIRE(put("b"));
  start();
  REQUIRE(put("c"));
  CHECK(read(after_a) == Keys{"b", "c"});
  CHECK_FALSE((reply.has_lost || reply.has_skipped));
  CHECK(logs->is_at_end(asking(reply.reached)));
}

TEST_CASE_FIXTURE(NoteWorld, "a write that the store refuses leaves no note and no hole") {
  store->set_state(StoreState::stopped, "a test");
  CHECK_FALSE(put("refused"));
  store->set_state(StoreState::healthy, "");
  REQUIRE(put("a"));
  CHECK(read({}) == Keys{"a"});
  CHECK_FALSE(reply.has_skipped);
}

TEST_CASE_FIXTURE(NoteWorld, "a full store notes the deletes that it takes") {
  store->set_state(StoreState::read_only, "a test");
  REQUIRE(put("a tombstone"));
  CHECK(read({}) == Keys{"a tombstone"});
}

TEST_CASE_FIXTURE(NoteWorld, "old notes are dropped, and only a reader behind them is told") {
  const wire::NotePlace first = end();
  REQUIRE(put("old"));
  const wire::NotePlace after_old = end();
  clock.time += 40min;
  REQUIRE(put("young"));
  clock.time += 30min;
  trim();
  start();
  CHECK(read(after_old) == Keys{"young"});
  CHECK_FALSE(reply.has_skipped);
  CHECK(logs->unread(asking(after_old)).oldest == clock.wall_now() - 30min);
  CHECK(read(first) == Keys{"young"});
  CHECK(reply.has_skipped);
  CHECK(logs->unread(asking(first)).has_dropped);
  CHECK_FALSE(logs->unread(asking(reply.reached)).oldest);
}

TEST_CASE_FIXTURE(NoteWorld, "notes do not age by a clock that has not been verified") {
  const wire::NotePlace first = end();
  REQUIRE(put("young"));
  const WallTime written = clock.time;
  clock.time += 5h;
  for (const WallTime trusted_until : {WallTime(), written}) {
    while (*logs->trim(UINT64_MAX, trusted_until)) continue;
    CHECK(read(first) == Keys{"young"});
  }
}

TEST_CASE_FIXTURE(NoteWorld, "without room, the largest feed loses its oldest notes") {
  for (int i = 0; i < 2500; ++i) REQUIRE(put("key" + std::to_string(i)));
  REQUIRE(put("other", 2));
  trim(10'000);
  const auto status = logs->status();
  CHECK(status[0].bytes + status[1].bytes <= 10'000);
  CHECK(status[0].bytes > 9'000);
  CHECK(status[0].dropped_early == 2500 - status[0].notes);
  CHECK(read({}).back() == "key2499");
  CHECK(read({}, 2) == Keys{"other"});
  CHECK(stored() == status[0].notes + 3);
}

TEST_CASE_FIXTURE(NoteWorld, "a feed that is turned off is erased, and begins anew") {
  for (int i = 0; i < 1500; ++i) REQUIRE(put("key"));
  const wire::Notes old = asking(end());
  set_feed("commit", 0s);
  REQUIRE(put("unnoted"));
  set_feed("commit", 1h);
  start();
  trim();
  CHECK(stored() == 2);
  NoteLogs::Page page;
  CHECK(logs->read(old, page).error().code == ErrorCode::unknown_bucket);
  CHECK(read({}).empty());
}

TEST_CASE_FIXTURE(NoteWorld, "a reader learns of each way in which notes get lost") {
  REQUIRE(put("a"));
  REQUIRE(put("b"));
  wire::NotePlace place = end();
  SUBCASE("a new disk, which is refilled") {
    store.emplace(16).set_damaged({PartitionId{1}});
    start();
    for (const wire::NotePlace after : {place, wire::NotePlace{}}) {
      (void)read(after);
      CHECK((reply.has_lost && !reply.has_skipped));
    }
    return;
  }
  SUBCASE("a damaged log") {
    store->set_damaged({PartitionId{1}});
    start();
  }
  SUBCASE("a table that has lost notes") {
    const Bytes key = Bytes(lost_hints_key) + "1";
    Write lost{.space = Space::meta, .key = key, .value = Bytes()};
    REQUIRE(store->append(std::span(&lost, 1)));
    start();
    CHECK_FALSE(*store->get(Space::meta, key));
  }
  SUBCASE("an old copy of the disk, on which the same number is given again") {
    overwrite(note_key({place.log, 2}), std::nullopt);
    start();
    REQUIRE(put("c"));
  }
  SUBCASE("a damaged note") {
    REQUIRE(put("c"));
    overwrite(note_key({place.log, 3}), "\1 rotten bytes");
  }
  (void)read(place);
  CHECK(reply.has_skipped);
  (void)read(reply.reached);
  CHECK_FALSE((reply.has_lost || reply.has_skipped));
}

TEST_CASE_FIXTURE(NoteWorld, "a power loss breaks only the log of an interval bucket") {
  const wire::NotePlace of_commit = end(1);
  const wire::NotePlace of_interval = end(2);
  start(77);
  (void)read(of_commit, 1);
  CHECK_FALSE(reply.has_skipped);
  (void)read(of_interval, 2);
  CHECK(reply.has_skipped);
}

TEST_CASE("golden bytes of a note and of the head of a log") {
  const Bytes key = note_key({.log = 0x0102, .number = 3});
  CHECK(key == Bytes("\3\0\0\0\0\0\0\1\2\0\0\0\0\0\0\0\3", 17));
  Bytes note;
  write_note(note, key, {{3, 4, 5}, 6, PartitionId{7}, {"k", "s", 8, 9, 2}});
  CHECK(note.substr(0, note.size() - 8) ==
        Bytes("\1\4\0\0\0\0\0\0\0\5\6\7\1k\1s\x08\0\0\0\0\0\0\0\x09\2", 26));
  CHECK(decode_note(key, note)->note.revision == 9);
  CHECK_FALSE(decode_note(note_key({.log = 0x0102, .number = 4}), note));
  const LogHead head{BucketId{1}, 2, Origin::broken, 3, {4, 5, 6}};
  const Bytes bytes = encode_head(key, head);
  CHECK(bytes.substr(0, bytes.size() - 8) ==
        Bytes("\1\1\0\0\0\2\2\3\0\0\0\0\0\0\0\4\5\0\0\0\0\0\0\0\6", 25));
  CHECK(decode_head(key, bytes) == head);
}

}  // namespace
}  // namespace coterie::feed
