#include <sys/resource.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env/posix/posix_file.h"
#include "base/env/posix/system.h"
#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_worker.h"
#include "base/hash.h"
#include "base/random.h"
#include "bench/machine/machine_load.h"
#include "redis_formats/record_roles.h"
#include "storage/engine/log_store.h"
#include "storage/lmdb/lmdb_files.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "storage/runs/run_table.h"

// Measures puts and gets in the store of one shard, in a real directory:
//   store_bench DIRECTORY [RECORDS] [VALUE_BYTES]
// With `rewrite`, it overwrites random records that are already in the table, and measures the CPU
// time of each thread:
//   store_bench rewrite DIRECTORY [RECORDS] [VALUE_BYTES] [PUTS]
// DIRECTORY must exist and should be empty. To measure the replay of a log, use the directory of a
// run that was killed.

namespace coterie {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t batch = 100;
// Puts are generated in chunks of this size. The time to generate them is not measured.
constexpr std::uint64_t chunk = 100000;
constexpr std::uint32_t partitions = 1024;

double seconds(Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

/// Returns the CPU time used so far: by the process if `whose` is RUSAGE_SELF, or by the calling
/// thread if it is RUSAGE_THREAD.
double cpu_seconds(int whose = RUSAGE_SELF) {
  rusage usage{};
  ::getrusage(whose, &usage);
  const auto of = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
  };
  return of(usage.ru_utime) + of(usage.ru_stime);
}

/// Wraps a `Table` and measures how long its commits take.
class TimedTable final : public Table {
 public:
  TimedTable(Table& table, const Clock& clock) : table_(table), clock_(clock) {}

  Result<void> commit(std::span<const Entry> entries,
                      std::optional<LogPosition> position) override {
    const auto begin = clock_.now();
    const auto cpu_before = cpu_seconds(RUSAGE_THREAD);
    auto done = table_.commit(entries, position);
    cpu += cpu_seconds(RUSAGE_THREAD) - cpu_before;
    const auto took = clock_.now() - begin;
    commits += 1;
    committed += entries.size();
    total += took;
    longest = std::max(longest, took);
    return done;
  }
  Result<std::shared_ptr<const PinnedTable>> pin() const override { return table_.pin(); }
  Result<LogPosition> position() const override { return table_.position(); }
  Result<std::optional<BytesView>> get(Space space, BytesView key) const override {
    return table_.get(space, key);
  }
  Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                       const Store::Visitor& visit) const override {
    return table_.scan_in(order, space, from, to, visit);
  }
  Result<void> scan_apart(Space space, BytesView from, BytesView to,
                          const Store::Visitor& visit) const override {
    return table_.scan_apart(space, from, to, visit);
  }
  Result<void> look_up_apart(std::span<const Entry> entries, const OnFound& found) const override {
    return table_.look_up_apart(entries, found);
  }
  bool touch(Wanted& wanted, const OnTouched& on_touched) const override {
    return table_.touch(wanted, on_touched);
  }
  void end_read() override { table_.end_read(); }
  std::uint64_t used_bytes() const override { return table_.used_bytes(); }
  std::uint64_t free_bytes() const override { return table_.free_bytes(); }
  bool wants_step() const override { return table_.wants_step(); }
  Result<bool> step() override { return table_.step(); }

  // The checkpoint thread writes these members. Other threads may read them only while no
  // checkpoint is running.
  std::uint64_t commits = 0;
  std::uint64_t committed = 0;
  double cpu = 0;  // the CPU time of all commits, in seconds
  Duration total{};
  Duration longest{};

 private:
  Table& table_;
  const Clock& clock_;
};

class Bench {
 public:
  Bench(FileSystem& files, Table& table, std::uint64_t records, std::size_t value_bytes)
      : table_(table, loop_.clock()),
        commit_(loop_, "commit"),
        checkpoint_(loop_, "checkpoint"),
        files_(files),
        records_(records),
        value_(value_bytes, 'v') {}

  Result<void> run() {
    if (auto opened = open(); !opened) return opened;
    puts("puts, 100 under way", batch);
    puts("puts, 1,000 under way", 10 * batch);
    turns();
    gets();
    close();
    return {};
  }

  /// Writes every record once, waits until all of them are in LMDB, and then writes `puts` random
  /// records again.
  Result<void> run_rewrite(std::uint64_t puts) {
    if (auto opened = open(); !opened) return opened;
    for (std::uint64_t next = 0; next < records_; next += chunk) {
      auto made = make_chunk(chunk, [&](std::uint64_t i) { return next + i; });
      (void)append_turns(made);
    }
    settle();
    rewrite(puts);
    close();
    return {};
  }

 private:
  Result<void> open() {
    const auto begin = loop_.clock().now();
    auto opened = LogStore::open({.roles = redis::record_roles,
                                  .files = files_,
                                  .table = table_,
                                  .commit = commit_,
                                  .checkpoint = checkpoint_,
                                  .clock = loop_.clock(),
                                  .timers = loop_.timers()},
                                 {.partitions = partitions, .new_log_id = random_bits()});
    if (!opened) return std::unexpected(std::move(opened).error());
    store_ = std::move(*opened);
    loop_.at_turn_end(UvLoop::TurnEnd::flush, [this]() { store_->flush(); });
    std::printf("open %.2f s; %llu records to be moved to the table\n",
                seconds(loop_.clock().now() - begin),
                static_cast<unsigned long long>(store_->status().overlay_records));
    std::fflush(stdout);
    return {};
  }

  struct Put {
    Bytes key;
    Bytes value;
    std::uint64_t hash = 0;
  };

  [[nodiscard]] Put make(std::uint64_t number, std::uint64_t version) const {
    const auto digits = std::to_string(number);
    const auto name = "eighteen-character" + Bytes(12 - digits.size(), '0') + digits;
    Put put{.key = *encode_key({.token = Token{hash64(name)},
                                .bucket = BucketId{1},
                                .partition_key = name,
                                .sort_key = {}})};
    const Dot dot{.actor = ActorId{7}, .sequence = version};
    Record record;
    record.context.add(dot);
    record.siblings.push_back({.dot = dot, .value = value_});
    put.value = encode_record(put.key, record);
    put.hash = leaf_hash(put.key, digest(record));
    return put;
  }

  /// Writes random keys, one per append() call. At most `window` puts may be waiting for a log sync
  /// at any time.
  void puts(const char* what, std::uint64_t window) {
    Random random(window);
    std::vector<Put> made;
    made.reserve(records_);
    for (std::uint64_t i = 0; i < records_; ++i)
      made.push_back(make(random.below(records_), i + 1));
    table_.commits = table_.committed = 0;
    table_.total = table_.longest = {};
    const auto begin = loop_.clock().now();
    const auto cpu = cpu_seconds();
    const auto syncs = store_->status().syncs;
    auto longest_turn = Duration::zero();
    std::uint64_t next = 0;
    const auto first = store_->last().value;
    while (store_->synced().value < first + records_) {
      const auto turn = loop_.clock().now();
      while (next < records_ && store_->last().value - store_->synced().value < window) {
        append(made[next++]);
      }
      store_->request_sync();
      longest_turn = std::max(longest_turn, loop_.clock().now() - turn);
      loop_.turn(1s);
    }
    const auto took = seconds(loop_.clock().now() - begin);
    const auto count = static_cast<double>(records_);
    std::printf("%-22s %9.0f/s  %5.2f us of CPU each  %6.1f a sync  longest append turn %.1f ms\n",
                what, count / took, (cpu_seconds() - cpu) / count * 1e6,
                count / static_cast<double>(store_->status().syncs - syncs),
                seconds(longest_turn) * 1e3);
    report_checkpoints();
  }

  /// Measures how long the event loop is blocked while the puts of a turn are written to the log.
  /// No put asks for a sync, and each turn has only a few puts.
  void turns() {
    constexpr std::uint64_t puts_a_turn = 10;
    constexpr std::uint64_t pauses = 50;  // flushes between two runs of the event loop
    Random random(3);
    std::vector<Duration> took;
    took.reserve(records_ / puts_a_turn + 1);
    for (std::uint64_t next = 0; next < records_;) {
      for (std::uint64_t i = 0; i < puts_a_turn && next < records_; ++i, ++next) {
        auto put = make(random.below(records_), 3 * records_ + next);
        append(put);
      }
      const auto begin = loop_.clock().now();
      store_->flush();
      took.push_back(loop_.clock().now() - begin);
      if (took.size() % pauses == 0) loop_.turn(Duration::zero());
      while (store_->backlog() != Backlog::none) loop_.turn(1ms);
    }
    std::ranges::sort(took);
    const auto at = [&](double part) {
      const auto place = static_cast<std::size_t>(part * static_cast<double>(took.size() - 1));
      return seconds(took[place]) * 1e6;
    };
    std::printf(
        "turns of %llu puts        the log's write: p50 %.1f us, p99 %.1f, p99.9 %.1f, longest "
        "%.1f\n",
        static_cast<unsigned long long>(puts_a_turn), at(0.5), at(0.99), at(0.999), at(1));
  }

  [[nodiscard]] std::vector<Put> make_chunk(
      std::uint64_t count, const std::function<std::uint64_t(std::uint64_t)>& number) {
    std::vector<Put> made;
    made.reserve(count);
    for (std::uint64_t i = 0; i < count; ++i) made.push_back(make(number(i), ++version_));
    return made;
  }

  /// Appends the puts in `made`, and calls flush() after every ten to imitate the turns of a node's
  /// event loop. Returns the CPU time that this thread used, in seconds.
  [[nodiscard]] double append_turns(std::vector<Put>& made) {
    constexpr std::size_t puts_a_turn = 10;
    constexpr std::size_t pause = 1000;  // puts between two runs of the event loop
    double cpu = 0;
    for (std::size_t i = 0; i < made.size();) {
      const auto before = cpu_seconds(RUSAGE_THREAD);
      const auto end = std::min(made.size(), i + pause);
      for (; i < end; ++i) {
        append(made[i]);
        if (i % puts_a_turn == puts_a_turn - 1) store_->flush();
      }
      cpu += cpu_seconds(RUSAGE_THREAD) - before;
      loop_.turn(Duration::zero());
      while (store_->backlog() != Backlog::none) loop_.turn(1ms);
    }
    return cpu;
  }

  void rewrite(std::uint64_t puts) {
    Random random(5);
    table_.commits = table_.committed = 0;
    table_.cpu = 0;
    table_.total = table_.longest = {};
    const auto checkpoints = store_->status().checkpoints;
    const auto written = bench::disks_written_bytes();
    double cpu = 0;
    for (std::uint64_t done = 0; done < puts; done += chunk) {
      auto made = make_chunk(std::min(chunk, puts - done),
                             [&](std::uint64_t) { return random.below(records_); });
      cpu += append_turns(made);
    }
    settle();
    const auto count = static_cast<double>(puts);
    std::printf(
        "rewriting %llu of %llu records: us of CPU each: loop %.2f, checkpoint %.2f; %.0f "
        "bytes written each; %llu checkpoints\n",
        static_cast<unsigned long long>(puts), static_cast<unsigned long long>(records_),
        cpu / count * 1e6, table_.cpu / count * 1e6,
        static_cast<double>(bench::disks_written_bytes() - written) / count,
        static_cast<unsigned long long>(store_->status().checkpoints - checkpoints));
    report_checkpoints();
  }

  void append(Put& put) {
    Write write{.space = Space::records,
                .key = std::move(put.key),
                .value = std::move(put.value),
                .new_leaf_hash = put.hash};
    const auto old = store_->get(Space::records, write.key);
    if (old && *old) write.old_leaf_hash = stored_leaf_hash(write.key, *old);
    if (auto position = store_->append({&write, 1}); !position) {
      std::fprintf(stderr, "append: %s\n", position.error().message.c_str());
      std::exit(1);
    }
  }

  void report_checkpoints() const {
    if (table_.commits == 0) return;
    std::printf(
        "  checkpoints          %llu of %.0f entries, %.2f s in all, longest %.2f s, %.2f us an "
        "entry\n",
        static_cast<unsigned long long>(table_.commits),
        static_cast<double>(table_.committed) / static_cast<double>(table_.commits),
        seconds(table_.total), seconds(table_.longest),
        seconds(table_.total) / static_cast<double>(table_.committed) * 1e6);
  }

  void gets() {
    settle();
    read("gets from LMDB", records_);
    for (std::uint64_t i = 0; i < 50000; ++i) {
      auto put = make(i, i);
      append(put);
    }
    read("gets from the overlay", 50000);
  }

  void read(const char* what, std::uint64_t keys) {
    Random random(9);
    std::vector<Bytes> wanted;
    for (int i = 0; i < 300000; ++i) wanted.push_back(make(random.below(keys), 1).key);
    const auto begin = loop_.clock().now();
    std::uint64_t found = 0;
    for (std::size_t i = 0; i < wanted.size(); ++i) {
      const auto value = store_->get(Space::records, wanted[i]);
      if (value && *value) found += 1;
      // Calls flush() after every 100 gets, as a node does at the end of a loop turn.
      if (i % 100 == 99) store_->flush();
    }
    const auto took = seconds(loop_.clock().now() - begin);
    std::printf("%-22s %9.0f ns each (%.0f %% found)\n", what,
                took / static_cast<double>(wanted.size()) * 1e9,
                100.0 * static_cast<double>(found) / static_cast<double>(wanted.size()));
  }

  /// Waits until checkpoints have moved all records into LMDB.
  void settle() {
    const auto until = loop_.clock().now() + 60s;
    while (store_->status().overlay_records > 0 && loop_.clock().now() < until) loop_.turn(10ms);
  }

  void close() {
    const auto begin = loop_.clock().now();
    bool closed = false;
    store_->close([&]() { closed = true; });
    while (!closed) loop_.turn(1s);
    const auto status = store_->status();
    std::printf("close %.2f s; map %.1f MB, log %.1f MB, %llu records\n",
                seconds(loop_.clock().now() - begin), static_cast<double>(status.map_bytes) / 1e6,
                static_cast<double>(status.log_bytes) / 1e6,
                static_cast<unsigned long long>(status.records));
  }

  UvLoop loop_;
  TimedTable table_;
  UvWorker commit_;
  UvWorker checkpoint_;
  FileSystem& files_;
  const std::uint64_t records_;
  const Bytes value_;
  std::uint64_t version_ = 0;
  std::unique_ptr<LogStore> store_;
};

struct Options {
  std::string directory;
  std::uint64_t records = 1000000;
  std::size_t value_bytes = 100;
  std::optional<std::uint64_t> rewrites;
};

int run(const Options& options) {
  const auto& directory = options.directory;
  auto files = PosixFileSystem::open(directory);
  if (!files) {
    std::fprintf(stderr, "%s\n", files.error().message.c_str());
    return 1;
  }
  LmdbFiles sorted_files(directory);
  auto table = RunTable::open(**files, sorted_files, {.directory = "table"});
  if (!table) {
    std::fprintf(stderr, "%s\n", table.error().message.c_str());
    return 1;
  }
  Bench bench(**files, **table, options.records, options.value_bytes);
  if (auto done = options.rewrites ? bench.run_rewrite(*options.rewrites) : bench.run(); !done) {
    std::fprintf(stderr, "%s\n", done.error().message.c_str());
    return 1;
  }
  return 0;
}

std::uint64_t number(const char* text, std::uint64_t otherwise) {
  std::uint64_t value = otherwise;
  if (text != nullptr) std::from_chars(text, text + std::strlen(text), value);
  return value;
}

}  // namespace

}  // namespace coterie

int main(int argc, char** argv) {
  const bool is_rewrite = argc > 1 && std::string(argv[1]) == "rewrite";
  const auto argument = [&](int at) {
    const int place = at + (is_rewrite ? 1 : 0);
    return argc > place ? argv[place] : nullptr;
  };
  if (argument(1) == nullptr) {
    std::fprintf(stderr, "usage: store_bench [rewrite] DIRECTORY [RECORDS] [VALUE_BYTES] [PUTS]\n");
    return 2;
  }
  coterie::Options options{.directory = argument(1)};
  options.records = coterie::number(argument(2), options.records);
  options.value_bytes = coterie::number(argument(3), options.value_bytes);
  if (is_rewrite) options.rewrites = coterie::number(argument(4), options.records);
  return coterie::run(options);
}
