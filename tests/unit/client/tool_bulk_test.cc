#include <doctest/doctest.h>

#include <csignal>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "tests/unit/client/fake_time.h"
#include "tools/coterie/bulk/export.h"
#include "tools/coterie/bulk/import.h"
#include "tools/coterie/bulk/summary.h"
#include "tools/coterie/interruption.h"
#include "tools/coterie/progress.h"

using namespace coterie;
using namespace coterie::tool;
using namespace std::chrono_literals;

namespace {

/// A store in memory. The test decides when it answers, and which calls fail.
class FakeStore final : public RecordCalls {
 public:
  std::map<Bytes, std::vector<Bytes>> data;
  /// The results of the next calls. If there are none, all calls succeed. A write that fails with
  /// unknown_outcome is executed only if `is_done` is set.
  struct Fate {
    std::optional<ErrorCode> code;
    bool is_done = false;
    ErrorReason reason = ErrorReason::none;
  };
  std::deque<Fate> fates;
  std::size_t gets = 0;
  std::size_t gets_from_all = 0;
  std::size_t writes = 0;
  std::size_t blind_writes = 0;
  std::map<Bytes, std::chrono::milliseconds> times_to_live;
  bool has_old_nodes = false;
  bool merges = false;
  // Reads report these two for each key.
  Bytes context = "seen";
  WallTime written;

  [[nodiscard]] bool replaces_in_doubt() const override { return !has_old_nodes; }
  [[nodiscard]] bool repeats_in_doubt(const std::string&) const override { return !has_old_nodes; }
  [[nodiscard]] bool is_merging(const std::string&) const override { return merges; }
  void get(client::Key key, bool asks_all, client::Callback<client::GetResult> done) override {
    ++gets;
    if (asks_all) ++gets_from_all;
    calls_.push_back([this, key, done = std::move(done), fate = next()]() mutable {
      if (fate.code) return done(fail(*fate.code, "said by the test"));
      client::GetResult result{.context = client::Context::from_bytes(context)};
      const Timestamp time{static_cast<std::uint64_t>(written.time_since_epoch().count()) << 16};
      for (const auto& value : data[key.partition_key]) result.siblings.push_back({value, time});
      done(std::move(result));
    });
  }
  void write(client::Write write, std::chrono::milliseconds time_to_live,
             client::Callback<client::PutResult> done) override {
    ++writes;
    if (write.context.is_empty()) ++blind_writes;
    calls_.push_back([this, write = std::move(write), time_to_live, done = std::move(done),
                      fate = next()]() mutable {
      const auto whole =
          std::tuple(write.key.partition_key, write.value, Bytes(write.context.bytes()));
      const bool is_known = done_in_doubt_.contains(whole) && !has_old_nodes;
      // Another write of the key takes the place of one in doubt.
      if (!is_known)
        std::erase_if(done_in_doubt_, [&write](const auto& each) {
          return std::get<0>(each) == write.key.partition_key;
        });
      if (fate.is_done) done_in_doubt_.insert(whole);
      if (!is_known && (!fate.code || fate.is_done)) {
        auto& values = data[write.key.partition_key];
        if (!write.context.is_empty()) values.clear();
        values.push_back(write.value);
        times_to_live[write.key.partition_key] = time_to_live;
      }
      if (fate.code) return done(fail(*fate.code, "said by the test", fate.reason));
      const std::size_t siblings = data[write.key.partition_key].size();
      done(client::PutResult{.siblings = static_cast<std::uint16_t>(siblings)});
    });
  }
  [[nodiscard]] std::size_t waiting() const { return calls_.size(); }
  void answer_all() {
    auto calls = std::exchange(calls_, {});
    for (auto& call : calls) call();
  }

 private:
  Fate next() {
    if (fates.empty()) return {};
    const Fate fate = fates.front();
    fates.pop_front();
    return fate;
  }
  std::vector<std::move_only_function<void()>> calls_;
  std::set<std::tuple<Bytes, Bytes, Bytes>> done_in_doubt_;  // key, value and context
};

struct Fixture {
  FakeStore store;
  client_tests::FakeTime time;
  std::vector<FileRecord> records;
  std::size_t next = 0;
  std::size_t most = 0;

  std::function<Result<std::optional<FileRecord>>()> source() {
    return [this]() -> Result<std::optional<FileRecord>> {
      if (next == records.size()) return std::nullopt;
      return records[next++];
    };
  }
  void run(RecordFlow& flow) {
    for (int turns = 0; turns < 100000; ++turns) {
      REQUIRE(flow.step());
      if (flow.is_done()) return;
      most = std::max(most, store.waiting());
      store.answer_all();
      time.pass(20ms);
    }
    FAIL("the flow does not end");
  }
  void add(int count) {
    for (int i = 0; i < count; ++i) {
      records.push_back(
          {.key = "k" + std::to_string(i), .sort_key = {}, .value = "v" + std::to_string(i)});
    }
  }
};

}  // namespace

TEST_CASE("import writes every record blindly, a bounded number at once") {
  Fixture fixture;
  fixture.add(1000);
  auto flow =
      import_flow({.flow = {.in_flight = 32}}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(flow.tally().good == 1000);
  CHECK(flow.tally().ended() == 1000);
  CHECK(fixture.most == 32);
  CHECK(fixture.store.blind_writes == 1000);
  CHECK(fixture.store.gets == 0);
}

TEST_CASE("a write of unknown outcome is repeated, and leaves one value") {
  Fixture fixture;
  fixture.add(1);
  auto flow = import_flow({}, fixture.store, fixture.source(), fixture.time);
  SUBCASE("it had been done") {
    fixture.store.fates = {{ErrorCode::unknown_outcome, true}};
    fixture.run(flow);
    CHECK(fixture.store.writes == 2);
  }
  SUBCASE("it had been done, and older nodes cannot replace it") {
    fixture.store.has_old_nodes = true;
    fixture.store.fates = {{ErrorCode::unknown_outcome, true}};
    fixture.run(flow);
    CHECK(fixture.store.writes == 1);
  }
  SUBCASE("it had been done on older nodes, and one owner is away") {
    fixture.store.has_old_nodes = true;
    fixture.store.fates = {{ErrorCode::unknown_outcome, true}, {ErrorCode::unavailable}};
    fixture.run(flow);
    CHECK(fixture.store.gets == 2);
  }
  SUBCASE("it had not") {
    fixture.store.fates = {{ErrorCode::unknown_outcome, false}};
    fixture.run(flow);
    CHECK(fixture.store.writes == 2);
    CHECK(fixture.store.gets == 0);
  }
  SUBCASE("nor could it be written at first") {
    fixture.store.fates = {{ErrorCode::unknown_outcome, false},
                           {ErrorCode::unavailable},
                           {ErrorCode::unknown_outcome, true}};
    fixture.run(flow);
    CHECK(fixture.store.writes == 4);
  }
  CHECK(fixture.store.data["k0"] == std::vector<Bytes>{"v0"});
  CHECK(flow.tally().good == 1);
  CHECK(flow.tally().settled == 1);
  CHECK(fixture.store.gets_from_all == (fixture.store.has_old_nodes ? 1 : 0));
}

TEST_CASE("an import brings back no value that was deleted while its write was in doubt") {
  for (const bool keeps_siblings : {true, false}) {
    CAPTURE(keeps_siblings);
    Fixture fixture;
    FakeStore& store = fixture.store;
    fixture.add(1);
    store.fates = {{ErrorCode::unknown_outcome, true}};
    auto flow = import_flow({.keeps_siblings = keeps_siblings, .is_linearizable = !keeps_siblings},
                            store, fixture.source(), fixture.time);
    REQUIRE(flow.step());
    store.answer_all();
    REQUIRE(store.data.erase("k0") == 1);
    fixture.run(flow);
    CHECK(store.data["k0"].empty());
    CHECK(flow.tally().good == 1);
  }
}

TEST_CASE("an import names a record that the nodes cannot repeat, unless all owners show it") {
  for (const std::string event : {"lost", "stored", "owner away"}) {
    CAPTURE(event);
    Fixture fixture;
    fixture.add(1);
    fixture.store.fates = {{ErrorCode::unknown_outcome, event != "lost"},
                           {ErrorCode::unknown_outcome, false, ErrorReason::not_repeatable}};
    if (event == "owner away") fixture.store.fates.push_back({ErrorCode::unavailable});
    auto flow = import_flow({}, fixture.store, fixture.source(), fixture.time);
    fixture.run(flow);
    CHECK(fixture.store.writes == 2);
    CHECK(flow.tally().good == (event == "stored" ? 1 : 0));
    CHECK(flow.tally().unknown == 1 - flow.tally().good);
    CHECK(flow.tally().complaints.size() == flow.tally().unknown);
  }
}

TEST_CASE("an import sends no other record of a key whose write is in doubt") {
  Fixture fixture;
  fixture.records = {{.key = "k", .value = "a"}, {.key = "other"}, {.key = "k", .value = "b"}};
  fixture.store.fates = {{ErrorCode::unknown_outcome, true}};
  auto flow =
      import_flow({.flow = {.in_flight = 2}}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(fixture.store.data["k"] == std::vector<Bytes>{"a", "b"});
}

TEST_CASE("an import repeats a counter only if all owners still have the old record") {
  for (const std::string event : {"unchanged", "no record", "owner away"}) {
    CAPTURE(event);
    Fixture fixture;
    FakeStore& store = fixture.store;
    store.merges = true;
    if (event == "no record") store.context = "";
    fixture.records = {{.key = "k", .value = "5", .type = client::ValueType::counter}};
    store.fates = {{}, {ErrorCode::unknown_outcome}, {}};
    if (event == "owner away") store.fates.push_back({ErrorCode::unavailable});
    auto flow = import_flow({.keeps_siblings = false}, store, fixture.source(), fixture.time);
    fixture.run(flow);
    CHECK(store.writes == (event == "unchanged" ? 2 : 1));
    CHECK(flow.tally().unknown == (event == "unchanged" ? 0 : 1));
  }
}

TEST_CASE("a record with several values goes on at the one that has failed") {
  FakeStore store;
  client_tests::FakeTime time;
  RecordWriter writer(store, time);
  const std::vector<client::Sibling> values = {{.value = "a"}, {.value = "b"}};
  RecordWrite write{.key = {"default", "k"}, .values = values};
  const auto attempt = [&] {
    bool is_stored = false;
    write.goes_on = [](const client::GetResult&) { return true; };
    write.done = [&is_stored](const Result<client::PutResult>& got) {
      is_stored = got.has_value();
    };
    writer.attempt(write);
    while (store.waiting() > 0) store.answer_all();
    return is_stored;
  };
  store.fates = {{}, {}, {ErrorCode::unknown_outcome, true}};
  REQUIRE_FALSE(attempt());
  store.data.erase("k");
  CHECK(attempt());
  CHECK(store.data["k"].empty());
}

TEST_CASE("a write of unknown outcome leaves the other values of its key") {
  Fixture fixture;
  fixture.records = {{.key = "k", .value = "a"}, {.key = "k", .value = "b"}};
  fixture.store.fates = {{}, {ErrorCode::unknown_outcome, false}};
  auto flow = import_flow({}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(fixture.store.data["k"] == std::vector<Bytes>{"a", "b"});
  CHECK(flow.tally().good == 2);
}

TEST_CASE("an overwrite that was refused is repeated without another read") {
  Fixture fixture;
  fixture.add(1);
  fixture.store.fates = {{}, {ErrorCode::overloaded}};
  auto flow = import_flow({.overwrite = true}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(fixture.store.gets == 1);
  CHECK(fixture.store.writes == 2);
  CHECK(fixture.store.blind_writes == 0);
}

TEST_CASE("an overwrite in doubt is repeated with its first context") {
  Fixture fixture;
  fixture.add(1);
  fixture.store.fates = {{}, {ErrorCode::unknown_outcome}};
  auto flow = import_flow({.overwrite = true}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(fixture.store.gets == 1);
  CHECK(flow.tally().good == 1);
}

TEST_CASE("where a key has one value, a repetition undoes no write in between") {
  for (const std::string kind : {"lww", "merging", "linearizable"}) {
    for (const bool overwrite : {false, true}) {
      for (const std::string event : {"lost", "stored", "replaced", "deleted"}) {
        CAPTURE(kind);
        CAPTURE(overwrite);
        CAPTURE(event);
        Fixture fixture;
        FakeStore& store = fixture.store;
        fixture.add(1);
        store.merges = kind == "merging";
        const bool is_linearizable = kind == "linearizable";
        // Without an older value, a linearizable key would show no trace of a delete.
        if (is_linearizable && !overwrite && event == "deleted") continue;
        const bool has_old = overwrite || kind == "lww";
        const auto change = [&fixture](std::vector<Bytes> values) {
          fixture.store.data["k0"] = std::move(values);
          fixture.store.context += "+";
          fixture.store.written = fixture.time.wall_now();
        };
        store.context = "";
        if (has_old) change({"old"});
        fixture.time.pass(1h);
        if (overwrite || store.merges) store.fates.emplace_back();
        store.fates.push_back({ErrorCode::unknown_outcome});
        auto flow = import_flow(
            {.overwrite = overwrite, .keeps_siblings = false, .is_linearizable = is_linearizable},
            store, fixture.source(), fixture.time);
        REQUIRE(flow.step());
        while (store.waiting() > 0) store.answer_all();
        REQUIRE(store.writes == 1);
        fixture.time.pass(1500ms);
        REQUIRE(flow.step());
        CHECK(store.waiting() == 0);
        if (event == "stored") change({"v0"});
        if (event == "replaced") change({"later"});
        if (event == "deleted") change({});
        fixture.run(flow);
        const bool is_good = event == "lost" || event == "stored";
        CHECK(flow.tally().good == (is_good ? 1 : 0));
        CHECK(flow.tally().unknown == (is_good ? 0 : 1));
        CHECK(store.writes == (event == "lost" || (is_good && is_linearizable) ? 2 : 1));
      }
    }
  }
}

TEST_CASE("what passes is tried again for a time, what does not is not") {
  Fixture fixture;
  fixture.add(1);
  SUBCASE("unavailable for a while") {
    auto flow = import_flow({}, fixture.store, fixture.source(), fixture.time);
    for (int i = 0; i < 20; ++i) fixture.store.fates.push_back({ErrorCode::unavailable});
    fixture.run(flow);
    CHECK(flow.tally().good == 1);
    CHECK(fixture.store.writes == 21);
  }
  SUBCASE("unavailable for too long") {
    auto flow = import_flow({.flow = {.patience = Patience(5s)}}, fixture.store, fixture.source(),
                            fixture.time);
    for (int i = 0; i < 1000; ++i) fixture.store.fates.push_back({ErrorCode::overloaded});
    const Instant begun = fixture.time.now();
    fixture.run(flow);
    CHECK(flow.tally().failed == 1);
    CHECK(fixture.time.now() - begun < 7s);
    CHECK(flow.tally().complaints.size() == 1);
  }
  SUBCASE("in doubt for too long") {
    auto flow = import_flow({.flow = {.patience = Patience(5s)}}, fixture.store, fixture.source(),
                            fixture.time);
    fixture.store.fates.push_back({ErrorCode::unknown_outcome, false});
    for (int i = 0; i < 1000; ++i) fixture.store.fates.push_back({ErrorCode::unavailable});
    fixture.run(flow);
    CHECK(flow.tally().unknown == 1);
    CHECK(flow.tally().failed == 0);
  }
  SUBCASE("refused for good") {
    auto flow = import_flow({}, fixture.store, fixture.source(), fixture.time);
    fixture.store.fates = {{ErrorCode::too_large}};
    fixture.run(flow);
    CHECK(flow.tally().failed == 1);
    CHECK(fixture.store.writes == 1);
  }
}

TEST_CASE("import counts what it puts beside other values") {
  Fixture fixture;
  fixture.add(3);
  fixture.store.data["k1"] = {"v1"};
  fixture.store.data["k2"] = {"other"};
  fixture.store.fates = {{}, {}, {ErrorCode::unknown_outcome, true}};
  auto flow = import_flow({}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(flow.tally().good == 3);
  CHECK(flow.tally().siblings == 2);
}

TEST_CASE("import --overwrite replaces what is there") {
  Fixture fixture;
  fixture.add(3);
  fixture.store.data["k1"] = {"old", "older"};
  auto flow = import_flow({.overwrite = true}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(fixture.store.gets == 3);
  CHECK(fixture.store.blind_writes == 0);
  CHECK(fixture.store.data["k1"] == std::vector<Bytes>{"v1"});
  CHECK(flow.tally().siblings == 0);
}

TEST_CASE("import --overwrite leaves the last value of a key that stands there several times") {
  Fixture fixture;
  for (int i = 0; i < 6; ++i) {
    fixture.records.push_back({.key = "k" + std::to_string(i % 3), .value = std::to_string(i)});
  }
  // The first write fails. By the time of its second try, all other writes could have ended.
  fixture.store.fates = {{ErrorCode::unavailable}};
  auto flow = import_flow({.overwrite = true}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(flow.tally().good == 6);
  CHECK(fixture.store.data ==
        std::map<Bytes, std::vector<Bytes>>{{"k0", {"3"}}, {"k1", {"4"}}, {"k2", {"5"}}});
}

TEST_CASE("an import into a cluster that is down ends after the time to retry") {
  Fixture fixture;
  fixture.add(1000);
  fixture.store.fates.assign(1000000, {ErrorCode::unavailable});
  const Instant begun = fixture.time.now();
  BulkOptions options{.flow = {.in_flight = 32, .patience = Patience(60s)}};
  SUBCASE("different keys") {}
  SUBCASE("one key, whose records wait for each other") {
    options.overwrite = true;
    for (auto& record : fixture.records) record.key = "k";
  }
  SUBCASE("after a good beginning") {
    for (int i = 0; i < 100; ++i) fixture.store.fates.push_front({});
  }
  const std::size_t good = fixture.store.fates.size() - 1000000;
  auto flow = import_flow(options, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  CHECK(fixture.time.now() - begun < 65s);
  CHECK(flow.is_stopped());
  CHECK(flow.tally().good == good);
  CHECK(flow.settled_records() == good);
  CHECK(flow.tally().read == good + 32);
}

TEST_CASE("an import that is stopped waits for what is under way and says where it was") {
  Fixture fixture;
  fixture.add(1000);
  auto flow =
      import_flow({.flow = {.in_flight = 32}}, fixture.store, fixture.source(), fixture.time);
  fixture.store.fates.assign(64, {});
  SUBCASE("all answers are good") {}
  SUBCASE("one is not, and is not tried again") {
    fixture.store.fates[40] = {ErrorCode::unavailable};
  }
  const bool is_good = !fixture.store.fates[40].code;
  REQUIRE(flow.step());
  fixture.store.answer_all();
  REQUIRE(flow.step());
  flow.stop();
  CHECK_FALSE(flow.is_done());
  fixture.store.answer_all();
  REQUIRE(flow.step());
  CHECK(flow.is_done());
  CHECK(flow.tally().read == 64);
  CHECK(flow.tally().good == (is_good ? 64 : 63));
  CHECK(flow.settled_records() == (is_good ? 64 : 40));
}

TEST_CASE("a value that expires is imported with the time that is left, or not at all") {
  Fixture fixture;
  fixture.add(4);
  const auto now_ms =
      static_cast<std::uint64_t>(fixture.time.wall_now().time_since_epoch().count());
  fixture.records[0].expires_ms = now_ms;
  fixture.records[1].expires_ms = now_ms + 5000;
  fixture.records[2].expires_ms = now_ms + 40;  // this record expires before its second try
  fixture.store.fates = {{}, {ErrorCode::unavailable}};
  SUBCASE("import") {
    auto flow = import_flow({}, fixture.store, fixture.source(), fixture.time);
    fixture.run(flow);
    CHECK(flow.tally().good == 2);
    CHECK(flow.tally().expired == 2);
    CHECK(fixture.store.times_to_live ==
          std::map<Bytes, std::chrono::milliseconds>{{"k1", 5000ms}, {"k3", 0ms}});
  }
  SUBCASE("compare") {
    auto flow = compare_flow({}, fixture.store, fixture.source(), fixture.time);
    fixture.run(flow);
    CHECK(flow.tally().missing == 2);
    CHECK(flow.tally().expired == 2);
  }
}

TEST_CASE("a value that expires while its key is read replaces nothing") {
  Fixture fixture;
  fixture.add(1);
  fixture.records[0].expires_ms =
      static_cast<std::uint64_t>(fixture.time.wall_now().time_since_epoch().count()) + 10;
  auto flow = import_flow({.overwrite = true}, fixture.store, fixture.source(), fixture.time);
  REQUIRE(flow.step());
  fixture.time.pass(10ms);
  fixture.run(flow);
  CHECK(flow.tally().expired == 1);
  CHECK(fixture.store.writes == 0);
}

TEST_CASE("a source that fails stops the import, and what is under way ends") {
  Fixture fixture;
  int given = 0;
  auto flow = import_flow(
      {}, fixture.store,
      [&given]() -> Result<std::optional<FileRecord>> {
        if (given == 5) return fail(ErrorCode::io, "cannot be read");
        return FileRecord{.key = "k" + std::to_string(given++), .sort_key = {}, .value = {}};
      },
      fixture.time);
  CHECK_FALSE(flow.step());
  CHECK_FALSE(flow.is_done());
  fixture.store.answer_all();
  CHECK(flow.step());
  CHECK(flow.is_done());
  CHECK(flow.tally().good == 5);
}

TEST_CASE("a bucket that is not there ends the import at once") {
  Fixture fixture;
  fixture.add(1000);
  auto flow =
      import_flow({.flow = {.in_flight = 32}}, fixture.store, fixture.source(), fixture.time);
  fixture.store.fates.assign(1000, {ErrorCode::unknown_bucket});
  REQUIRE(flow.step());
  fixture.store.answer_all();
  const auto stepped = flow.step();
  REQUIRE_FALSE(stepped);
  CHECK(stepped.error().code == ErrorCode::unknown_bucket);
  CHECK(flow.is_done());
  CHECK(flow.tally().failed == 32);
  CHECK(flow.tally().complaints.empty());
}

TEST_CASE("an import stops when its user is refused, and can be continued") {
  Fixture fixture;
  fixture.add(1000);
  auto flow =
      import_flow({.flow = {.in_flight = 32}}, fixture.store, fixture.source(), fixture.time);
  fixture.store.fates.assign(1000, {ErrorCode::unauthenticated});
  REQUIRE(flow.step());
  fixture.store.answer_all();
  const auto stepped = flow.step();
  REQUIRE_FALSE(stepped);
  CHECK(stepped.error().code == ErrorCode::unauthenticated);
  CHECK(flow.is_done());
  CHECK(flow.settled_records() == 0);
}

TEST_CASE("compare tells equal, different, missing and unreadable apart") {
  Fixture fixture;
  fixture.add(6);
  auto& data = fixture.store.data;
  data["k0"] = {"v0"};
  data["k1"] = {"v1 "};          // this value has a blank at its end
  data["k3"] = {"v3", "v3"};     // siblings with the same value
  data["k4"] = {"v4", "other"};  // siblings with different values
  fixture.store.fates = {{}, {}, {}, {}, {}, {ErrorCode::corrupt}};
  auto flow = compare_flow({}, fixture.store, fixture.source(), fixture.time);
  fixture.run(flow);
  const Tally& tally = flow.tally();
  CHECK(tally.good == 2);
  CHECK(tally.different == 2);
  CHECK(tally.missing == 1);
  CHECK(tally.failed == 1);
  CHECK(tally.complaints.size() == 4);
}

TEST_CASE("a bucket is read partition by partition, in spite of what passes") {
  std::vector<std::move_only_function<void()>> calls;
  std::map<std::uint32_t, int> asked;
  std::size_t most = 0;
  bool is_hopeless = false;
  std::vector<Bytes> seen;
  BucketReader reader(
      {.range = {.bucket = "words"}, .partitions = 40, .in_flight = 4, .tries = 3},
      [&](client::Range range, const client::Cursor& cursor,
          client::Callback<client::ScanPage> done) {
        const auto partition = range.partition->value;
        calls.push_back([&, partition, cursor, done = std::move(done)]() mutable {
          if (is_hopeless || (++asked[partition] == 1 && partition % 3 == 0)) {
            return done(fail(ErrorCode::unavailable, "said by the test"));
          }
          client::ScanPage page{.next = {"second"}, .is_last = !cursor.bytes.empty()};
          page.records.push_back({.partition_key = std::to_string(partition) + cursor.bytes,
                                  .siblings = {{.value = "v"}}});
          done(std::move(page));
        });
        most = std::max(most, calls.size());
      },
      [&seen](const client::ScanRecord& record) { seen.push_back(record.partition_key); });
  const auto run = [&] {
    for (int turns = 0; turns < 10000 && (reader.start(Instant()), !reader.is_done()); ++turns) {
      auto now = std::exchange(calls, {});
      for (auto& call : now) call();
    }
    CHECK(reader.is_done());
  };
  SUBCASE("to its end") {
    run();
    CHECK_FALSE(reader.failure());
    CHECK(seen.size() == 80);
    CHECK(reader.partitions_done() == 40);
    CHECK(most <= 4);
  }
  SUBCASE("not for ever") {
    is_hopeless = true;
    run();
    REQUIRE(reader.failure());
    CHECK(reader.failure()->code == ErrorCode::unavailable);
    CHECK(seen.empty());
  }
}

TEST_CASE("rate limit: an import slows down, whatever its patience") {
  Fixture fixture;
  fixture.add(2);
  auto flow = import_flow({.flow = {.patience = Patience(0s)}}, fixture.store, fixture.source(),
                          fixture.time);
  fixture.store.fates.assign(20, {ErrorCode::overloaded, false, ErrorReason::rate_limited});
  fixture.run(flow);
  CHECK(flow.tally().good == 2);
}

TEST_CASE("rate limit: an export waits as long and as often as the node says") {
  Error error{ErrorCode::overloaded, "", 1000};
  error.reason = ErrorReason::rate_limited;
  int asked = 0;
  BucketReader reader(
      {.range = {.bucket = "words"}, .partitions = 1, .tries = 2},
      [&](const auto&, const auto&, client::Callback<client::ScanPage> done) {
        ++asked;
        done(std::unexpected(error));
      },
      [](const client::ScanRecord&) {});
  for (Instant now; now < Instant(5s); now += 100ms) reader.start(now);
  CHECK(asked == 5);
  CHECK_FALSE(reader.is_done());
  SUBCASE("it can be stopped") {
    reader.stop();
  }
  SUBCASE("it does not wait for an unknown bucket") {
    error = {ErrorCode::unknown_bucket};
  }
  reader.start(Instant(1h));
  CHECK(reader.is_done());
  CHECK(asked <= 6);
}

TEST_CASE("an interruption that the caller ignores stays ignored") {
  const auto before = std::signal(SIGINT, SIG_IGN);
  {
    const Interruption interruption;
    std::raise(SIGINT);
    CHECK(interruption.signal() == 0);
  }
  const bool is_ignored = std::signal(SIGINT, before) == SIG_IGN;
  CHECK(is_ignored);
}

TEST_CASE("progress as lines, as a bar, and the last words") {
  const Instant begun{1h};
  Progress progress(ProgressMode::none, "acknowledged", begun);
  const Progress::State state{.done = 40123, .failed = 2, .total = 117659, .read = 50000};
  CHECK(progress.line(state, begun + 2s) == "acknowledged 40123 of 117659, 2 failed, 20062/s");
  CHECK(progress.bar(state, begun + 2s) ==
        "[##########....................] 34%  acknowledged 40,123 of 117,659  0:03 left  20,062/s"
        "  2 failed");
  CHECK(progress.line({.done = 5, .read = 9}, begun) == "acknowledged 5 of 9, 0 failed, 0/s");
  CHECK(progress.bar({.done = 5, .total = 0, .read = 5}, begun + 1s).find("100%") !=
        std::string::npos);

  Tally tally;
  tally.read = 1234567;
  tally.good = 1234560;
  tally.failed = 4;
  tally.unknown = 3;
  CHECK(Summary::of_import().text(tally, 2s) ==
        "1,234,567 records in 2.00 s (617,280/s): 1,234,560 acknowledged, 4 failed, 3 with unknown "
        "outcome");
  CHECK(Summary::of_compare().json(tally, 2s) ==
        R"({"records":1234567,"equal":1234560,"different":0,"missing":0,"failed":4,"expired":0,)"
        R"("bad_lines":0,"seconds":2.000,"operations_per_second":617280})");
  CHECK(grouped(0) == "0");
  CHECK(grouped(999) == "999");
  CHECK(grouped(1000) == "1,000");
}
