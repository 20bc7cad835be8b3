#include <cstdint>
#include <memory>

#include "storage/fakes/plain_files.h"
#include "tests/scale.h"
#include "tests/unit/storage/forgetful_disk.h"
#include "tests/unit/storage/runs/table_world.h"

// These tests run one story of commits, merges and a conversion again and again. Each time, the
// next of its calls to the disk fails.

namespace coterie::runs::faults_test {
namespace {

enum class Fault : std::uint8_t { crash, error, no_room };

/// Counts the calls that change the disk, and lets one of them fail. After a crash, all later ones
/// fail, too.
class FailingDisk final : public FileSystem {
 public:
  ForgetfulDisk inner;
  Fault fault = Fault::crash;
  std::uint64_t failing_call = UINT64_MAX;
  std::uint64_t calls = 0;

  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override {
    const auto nothing = [] { return Result<void>(); };
    if (auto allowed = mode == Mode::create ? count(true, nothing) : nothing(); !allowed) {
      return std::unexpected(allowed.error());
    }
    auto file = inner.open(path, mode);
    if (!file) return file;
    return std::make_unique<FailingFile>(*this, *std::move(file));
  }
  Result<void> make_directory(const std::string& path) override {
    return inner.make_directory(path);
  }
  Result<std::vector<std::string>> list(const std::string& path) const override {
    return inner.list(path);
  }
  Result<void> remove(const std::string& path) override {
    return count(false, [&] { return inner.remove(path); });
  }
  Result<void> rename(const std::string& from, const std::string& to) override {
    return count(true, [&] { return inner.rename(from, to); });
  }
  Result<void> link(const std::string& from, const std::string& to) override {
    return inner.link(from, to);
  }
  Result<void> sync_directory(const std::string& path) override {
    return count(false, [&] { return inner.sync_directory(path); });
  }
  Result<std::uint64_t> free_bytes() const override { return inner.free_bytes(); }

 private:
  class FailingFile final : public File {
   public:
    FailingFile(FailingDisk& disk, std::unique_ptr<File> file)
        : disk_(disk), file_(std::move(file)) {}
    Result<Bytes> read_at(std::uint64_t offset, std::size_t size) const override {
      return file_->read_at(offset, size);
    }
    Result<void> write_at(std::uint64_t offset, BytesView bytes) override {
      return disk_.count(true, [&] { return file_->write_at(offset, bytes); });
    }
    Result<void> sync() override {
      return disk_.count(true, [&] { return file_->sync(); });
    }
    Result<void> preallocate(std::uint64_t size) override {
      return disk_.count(true, [&] { return file_->preallocate(size); });
    }
    Result<void> truncate(std::uint64_t size) override {
      return disk_.count(false, [&] { return file_->truncate(size); });
    }
    Result<void> punch(std::uint64_t offset, std::uint64_t size) override {
      return file_->punch(offset, size);
    }
    Result<std::uint64_t> size() const override { return file_->size(); }
    Result<std::uint64_t> names() const override { return file_->names(); }

   private:
    FailingDisk& disk_;
    std::unique_ptr<File> file_;
  };

  template <class Perform>
  Result<void> count(bool needs_room, const Perform& perform) {
    const std::uint64_t call = calls++;
    if (call < failing_call || (call > failing_call && fault != Fault::crash)) return perform();
    if (fault != Fault::no_room) return fail(ErrorCode::io, "a planted failure");
    return needs_room ? fail(ErrorCode::read_only, "no space is left") : perform();
  }
};

struct OnFailingDisk {
  FailingDisk disk;
  PlainFiles files{disk};
};

struct Story : OnFailingDisk, TableWorld {
  static constexpr std::uint64_t keys = 50;
  /// What the table holds if the commit that has failed is durable all the same.
  std::optional<Contents> if_committed;

  explicit Story(bool has_old_file) : TableWorld(disk, files) {
    if (has_old_file) write_old_file();
    open();
  }

  void write_old_file() {
    model = changed({}, draw(40, keys, 0));
    position = {7};
    Bytes file;
    ByteWriter writer(file);
    writer.u16(1);
    writer.u64(position.value);
    for (const Space space : all_spaces) {
      Bytes part;
      for (const auto& [place, value] : model) {
        if (place.first != space) continue;
        ByteWriter(part).sized(place.second);
        ByteWriter(part).sized(value);
      }
      writer.sized(part);
    }
    disk.inner.set_contents({{"table/data.mdb", file}});
  }

  /// Returns false at the first error after which a store would stop.
  bool tell() {
    for (int checkpoint = 0; checkpoint < (test::is_small() ? 5 : 11); ++checkpoint) {
      const Changes changes = draw(16, keys, 0.3);
      auto done = try_commit(changes);
      if (!done && done.error().code == ErrorCode::read_only) {
        check_contents();
        done = try_commit(changes);
      }
      if (!done) {
        if_committed = changed(model, changes);
        return false;
      }
      table->set_aside(1000, true);
      for (int step = 0; step < 5; ++step) {
        const bool is_fine =
            checkpoint % 6 >= 4 ? table->compact_step().has_value() : table->step().has_value();
        table->end_read();
        if (!is_fine && disk.fault == Fault::crash) return false;
        if (!is_fine) check_contents();
      }
    }
    return true;
  }

  void start_again() {
    disk.failing_call = UINT64_MAX;
    open();
    if (if_committed && *table->position() != position) {
      model = *if_committed;
      position.value += 1;
    }
    if_committed.reset();
    check_contents();
  }

  void lose_power(double kept) {
    disk.fault = Fault::crash;
    disk.failing_call = 0;
    table.reset();
    disk.inner.lose_power(random, kept);
  }

  /// An earlier release must refuse the folder, unless its file still has all the data.
  void check_old_file() {
    const auto main = files.open_main("table/data.mdb");
    if (table->sizes().runs > (main ? main->parts.size() : 0)) CHECK(main->format == 2);
  }

  void finish() {
    check_old_file();
    commit(draw(16, keys, 0.3));
    compact();
    check_contents();
    check_no_leftovers();
    CHECK_FALSE(table->sizes().has_old_file);
    CHECK(files.open_main("table/data.mdb")->parts.empty());
  }
};

template <class Afterwards>
void fail_each_call(Fault fault, const Afterwards& afterwards) {
  for (const bool has_old_file : {false, true}) {
    CAPTURE(has_old_file);
    for (std::uint64_t call = 0;; ++call) {
      CAPTURE(call);
      Story story(has_old_file);
      story.disk.fault = fault;
      story.disk.calls = 0;
      story.disk.failing_call = call;
      const bool has_ended = story.tell();
      if (story.disk.calls <= call) {
        CHECK(call > 100);
        break;
      }
      if (fault == Fault::no_room) CHECK(has_ended);
      story.random = Random(call);
      afterwards(story);
      story.finish();
    }
  }
}

}  // namespace

TEST_CASE("a power loss at each call leaves the table as before or after its last commit") {
  for (const double kept : {0.0, 0.5}) {
    CAPTURE(kept);
    fail_each_call(Fault::crash, [kept](Story& story) {
      story.lose_power(kept);
      story.start_again();
    });
  }
}

TEST_CASE("a killed process at each call, and a power loss after the next start, lose nothing") {
  fail_each_call(Fault::crash, [](Story& story) {
    story.table.reset();
    story.start_again();
    story.lose_power(0.5);
    story.start_again();
  });
}

TEST_CASE("a table loses nothing if any one call fails or finds no room") {
  for (const Fault fault : {Fault::error, Fault::no_room}) {
    fail_each_call(fault, [](Story& story) {
      story.lose_power(0.5);
      story.start_again();
    });
  }
}

TEST_CASE("a compaction goes on if any one call finds no room") {
  for (std::uint64_t call = 0;; ++call) {
    CAPTURE(call);
    Story story(false);
    for (int run = 0; run < 3; ++run) story.commit(story.draw(32, Story::keys, 0.3));
    story.disk.fault = Fault::no_room;
    story.disk.calls = 0;
    story.disk.failing_call = call;
    story.compact();
    story.check_contents();
    story.check_no_leftovers();
    if (story.disk.calls <= call) break;
  }
}

TEST_CASE("a compaction fails if the disk stays without room") {
  Story story(false);
  story.commit(story.draw(32, Story::keys, 0));
  story.disk.inner.set_capacity(story.disk.inner.used_bytes(""));
  Result<double> step;
  for (int steps = 0; step && steps < 1000; ++steps) step = story.table->compact_step();
  REQUIRE(!step);
  CHECK(step.error().code == ErrorCode::read_only);
  story.check_contents();
}

TEST_CASE("an old file without room for its copy stays, and the table says why") {
  Story story(true);
  story.disk.inner.set_capacity(story.disk.inner.used_bytes("") + 200'000);
  const auto step = story.table->compact_step();
  REQUIRE(!step);
  CHECK(step.error().message.contains("no room for a copy"));
  for (int checkpoint = 0; checkpoint < 12; ++checkpoint) {
    story.commit(story.draw(8, Story::keys, 0.5));
    story.rest();
  }
  CHECK(story.table->sizes().has_old_file);
  story.start_again();
  story.check_keys(Story::keys);
  story.disk.inner.set_capacity(UINT64_MAX);
  story.finish();
}

TEST_CASE("a folder that lacks a file, or has an outdated one, is refused and left as it is") {
  Story story(true);
  const Bytes old_file = story.disk.inner.contents().at("table/data.mdb");
  story.commit(story.draw(16, Story::keys, 0));
  story.table.reset();
  const auto whole = story.disk.inner.contents();
  const auto refuses = [&](const std::map<std::string, Bytes>& files) {
    story.disk.inner.set_contents(files);
    const auto opened = story.try_open();
    return !opened && opened.error().code == ErrorCode::corrupt &&
           opened.error().message.contains("A damaged table") &&
           story.disk.inner.contents() == files;
  };
  for (const auto& [name, bytes] : whole) {
    CAPTURE(name);
    auto files = whole;
    files[name] = name == "table/data.mdb" ? old_file : bytes.substr(0, bytes.size() - 1);
    CHECK(refuses(files));
    files.erase(name);
    CHECK(refuses(files));
  }
}

}  // namespace coterie::runs::faults_test
