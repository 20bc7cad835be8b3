#include "node/shard/shard_lifecycle.h"

#include <doctest/doctest.h>

#include "node/index/entry_format.h"
#include "node/shard/queries/plain_entries.h"
#include "redis_formats/record_roles.h"
#include "storage/fakes/memory_table.h"
#include "tests/sim/env/clocks.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/worker.h"
#include "tests/unit/node/noting_transport.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::shard_lifecycle_test {

namespace {

class NotingLog final : public Log {
 public:
  void write(LogLevel /*level*/, std::string_view /*component*/, std::string_view line) override {
    lines.emplace_back(line);
  }
  std::vector<std::string> lines;
};

/// The disk of one shard, on which it can be started again and again.
struct Disk {
  sim::SimWorld world{1};
  sim::NodeIndex node = world.add_node();
  sim::SimFileSystem files{world, node};
  MemoryTable table;
  NotingLog log;
};

/// One run of the shard.
struct Run {
  explicit Run(Disk& disk, ShardLifecycle::Options options = {})
      : clock(disk.world, disk.node),
        timers(disk.world, disk.node),
        turns(disk.world, {}),
        commit(disk.world, disk.node, disk.files),
        checkpoint(disk.world, disk.node, disk.files) {
    options.shard.node = node_id(1);
    options.partitions = 16;
    options.boot = "boot 1";
    auto opened = ShardLifecycle::open({.roles = redis::record_roles,
                                        .clock = clock,
                                        .timers = timers,
                                        .turns = turns,
                                        .files = disk.files,
                                        .table = disk.table,
                                        .commit = commit,
                                        .checkpoint = checkpoint,
                                        .mesh = mesh,
                                        .log = disk.log,
                                        .connect = [this](Shard&) -> Transport& {
                                          ++connected;
                                          return transport;
                                        }},
                                       options, Random(7));
    REQUIRE(opened);
    life = *std::move(opened);
  }

  sim::SimClock clock;
  sim::SimTimers timers;
  sim::SimTurns turns;
  sim::SimWorker commit;
  sim::SimWorker checkpoint;
  NoMesh mesh;
  NotingTransport transport;
  int connected = 0;
  std::unique_ptr<ShardLifecycle> life;
};

void store_synced(Disk& disk, Store& store, const std::string& key, Space space = Space::meta) {
  Write write{.space = space, .key = key, .value = Bytes(2000, 'x')};
  const auto at = store.append(std::span(&write, 1));
  REQUIRE(at);
  store.request_sync();
  REQUIRE(disk.world.run_until([&] { return store.synced() >= *at; }, std::chrono::seconds(5)));
}

}  // namespace

TEST_CASE("a shard logs which damage it found in its log") {
  Disk disk;
  {
    Run run(disk);
    for (const char* key : {"one", "two", "three"}) store_synced(disk, run.life->store(), key);
    disk.world.crash(disk.node, sim::Crash::process);
  }
  for (const auto& [path, size] : disk.files.files()) {
    if (path.starts_with("log/")) REQUIRE(disk.files.flip_bit(path, 3000, 1));
  }
  CHECK(disk.log.lines.empty());
  const Run run(disk);
  REQUIRE(disk.log.lines.size() == 1);
  CHECK(disk.log.lines.front().find("partitions must be copied again") != std::string::npos);
}

TEST_CASE("with its first key, a shard does not replay the entries of a dropped index") {
  const auto entry = [](std::uint64_t id) {
    return index::prefix_of(id, index::Section::entries) + "a term";
  };
  Disk disk;
  {
    Run run(disk);
    for (const unsigned id : {1U, 2U})
      store_synced(disk, run.life->store(), entry(id), Space::hints);
    disk.world.crash(disk.node, sim::Crash::process);
  }
  REQUIRE(disk.table.entries(Space::hints) == 0);
  ShardLifecycle::Options options;
  options.store.encryption.keys.emplace_back();
  options.indexed_buckets.emplace_back().indexes.push_back(
      {.id = 2, .name = "kept", .fields = {"a"}, .form = TermForm::shown});
  const Run run(disk, options);
  CHECK(!run.life->store().get(Space::hints, entry(1)).value().has_value());
  CHECK(run.life->store().get(Space::hints, entry(2)).value().has_value());
}

TEST_CASE("the first key erases the entries of dropped indexes whose progress is lost") {
  const auto entry = [](std::uint64_t id) {
    return index::prefix_of(id, index::Section::entries) + "a term";
  };
  MemoryTable table;
  for (const unsigned id : {1U, 2U, 3U}) {
    const Bytes key = entry(id);
    const Table::Entry stored{.space = Space::hints, .key = key, .value = "a key"};
    REQUIRE(table.commit(std::span(&stored, 1), std::nullopt));
  }
  std::vector<Bucket> buckets(1);
  buckets[0].indexes.push_back({.id = 2, .name = "kept", .fields = {"a"}, .form = TermForm::shown});
  REQUIRE(queries::clear_plain_entries(table, buckets));
  CHECK(table.entries(Space::hints) == 1);
  CHECK(table.get(Space::hints, entry(2)).value().has_value());
}

TEST_CASE("the first key is refused if the table cannot be salvaged") {
  /// Behaves like a RunTable that is beyond repair, on a node whose data has other copies.
  struct BrokenTable final : Table {
    static std::unexpected<Error> damage() { return fail(ErrorCode::corrupt, "a bad block"); }
    Result<void> commit(std::span<const Entry>, std::optional<LogPosition>) override {
      return damage();
    }
    Result<LogPosition> position() const override { return damage(); }
    Result<std::optional<BytesView>> get(Space, BytesView) const override { return damage(); }
    Result<std::shared_ptr<const PinnedTable>> pin() const override { return damage(); }
    Result<void> scan_in(ScanOrder, Space, BytesView, BytesView,
                         const Store::Visitor&) const override {
      return damage();
    }
    Result<void> scan_apart(Space, BytesView, BytesView, const Store::Visitor&) const override {
      return damage();
    }
    Result<void> look_up_apart(std::span<const Entry>, const OnFound&) const override {
      return damage();
    }
    bool touch(Wanted&, const OnTouched&) const override { return false; }
    void end_read() override {}
    std::uint64_t used_bytes() const override { return 0; }
    std::uint64_t free_bytes() const override { return 0; }
    // The bound turns an endless loop into a failed check.
    bool has_new_losses() const override { return salvages < 10; }
    Result<bool> salvage() override {
      ++salvages;
      return damage();
    }

    int salvages = 0;
  } table;
  const auto cleared = queries::clear_plain_entries(table, {});
  REQUIRE_FALSE(cleared);
  CHECK(cleared.error().code == ErrorCode::invalid_argument);
  CHECK(table.salvages == 1);
}

TEST_CASE("a shard that is told to end before it has begun never serves") {
  Disk disk;
  Run run(disk);
  bool is_closed = false;
  run.life->close([&] { is_closed = true; });
  run.life->begin(ShardWorld().view());
  CHECK(run.life->shard() == nullptr);
  CHECK(run.connected == 0);
  CHECK(disk.world.run_until([&] { return is_closed; }, std::chrono::seconds(5)));
}

}  // namespace coterie::shard_lifecycle_test
