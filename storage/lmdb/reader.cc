#include "storage/lmdb/reader.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "storage/lmdb/environment.h"
#include "storage/lmdb/guard.h"
#include "storage/runs/run_file.h"

namespace coterie::lmdb {
namespace {

using runs::SortedCursor;

/// A damaged page can point up to 64 KiB beyond itself. The map is longer than the file, so such a
/// read raises SIGBUS and cannot reach other memory. `data.mdb` also grows with its new format.
constexpr std::uint64_t spare_map_bytes = 4U << 20;
constexpr std::size_t smallest_page_bytes = 4096;
/// The kernel may shorten a request for more pages in advance.
constexpr std::size_t window_bytes = 128U << 10;

void ask_for_pages(const char* begin, std::size_t bytes) {
  static const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const auto before = reinterpret_cast<std::uintptr_t>(begin) % page_bytes;
  // This is only an optimization, so errors are ignored.
  (void)::madvise(const_cast<char*>(begin) - before, before + bytes, MADV_WILLNEED);
}

/// Reads one byte of each page of `bytes`, so that a fault comes while it is guarded.
void touch_pages(BytesView bytes) {
  if (bytes.size() > smallest_page_bytes) {
    ask_for_pages(bytes.data(), std::min(bytes.size(), limits::value_bytes_most));
  }
  [[maybe_unused]] volatile char seen = 0;
  for (std::size_t at = 0; at < bytes.size(); at += smallest_page_bytes) seen = bytes[at];
  if (!bytes.empty()) seen = bytes.back();
}

class ReadCursor final : public SortedCursor {
 public:
  ReadCursor(MDB_env* environment, MDB_dbi database)
      : environment_(environment), database_(database) {}
  ~ReadCursor() override { close(); }
  ReadCursor(const ReadCursor&) = delete;
  ReadCursor& operator=(const ReadCursor&) = delete;

  Found seek(BytesView key, Item& item) override { return get(MDB_SET_RANGE, borrow(key), item); }

  Found move(Move where, Item& item) override {
    constexpr std::array operations = {MDB_FIRST, MDB_LAST, MDB_NEXT, MDB_PREV};
    return get(operations[std::to_underlying(where)], {}, item);
  }

 private:
  Found get(MDB_cursor_op operation, MDB_val key, Item& item) {
    if (cursor_ == nullptr && begin(environment_, MDB_RDONLY, transaction_) != 0) {
      return Found::damage;
    }
    MDB_val value{};
    const int code = guarded([&] {
      int got = cursor_ == nullptr ? open() : 0;
      if (got == 0) got = mdb_cursor_get(cursor_, &key, &value, operation);
      if (got != 0) return got;
      if (key.mv_size == 0 || key.mv_size > limits::table_key_bytes) return MDB_CORRUPTED;
      touch_pages(view(key));
      touch_pages(view(value));
      return 0;
    });
    if (code == 0) {
      item = {.key = view(key), .value = view(value)};
      return Found::item;
    }
    // LMDB treats a transaction as broken after an error, so the next read gets a new one.
    close();
    return code == MDB_NOTFOUND ? Found::end : Found::damage;
  }

  int open() {
    // A transaction reads the database's root at its first use. mdb_stat() comes first, because a
    // fault inside mdb_cursor_open() would leak the cursor.
    MDB_stat unused{};
    const int code = mdb_stat(transaction_.get(), database_, &unused);
    return code != 0 ? code : mdb_cursor_open(transaction_.get(), database_, &cursor_);
  }

  void close() {
    mdb_cursor_close(std::exchange(cursor_, nullptr));
    transaction_.reset();
  }

  MDB_env* environment_;
  MDB_dbi database_;
  Transaction transaction_;
  MDB_cursor* cursor_ = nullptr;
};

/// One database of an open environment.
class Database final : public runs::SortedFile {
 public:
  /// `filter` is empty for a space of `data.mdb`.
  Database(std::shared_ptr<MDB_env> environment, MDB_dbi database, BytesView filter)
      : environment_(std::move(environment)), database_(database), filter_(filter) {}

  [[nodiscard]] std::unique_ptr<SortedCursor> cursor() const override {
    return std::make_unique<ReadCursor>(environment_.get(), database_);
  }

  void read_ahead(const SortedCursor::Item& item, std::uintptr_t& window) const override {
    constexpr std::size_t windows_ahead = 3;
    // The pages of `data.mdb` lie in no order. Those of a run ascend.
    const auto here = reinterpret_cast<std::uintptr_t>(item.key.data()) / window_bytes;
    const auto before = std::exchange(window, here);
    if (before == here || before == 0 || filter_.empty()) return;
    for (std::size_t i = 0; i < windows_ahead; ++i) {
      ask_for_pages(item.key.data() + i * window_bytes, window_bytes);
    }
  }

  [[nodiscard]] bool read_filter(std::size_t offset, std::span<char> out) const override {
    if (offset + out.size() > filter_.size()) return false;
    for (std::size_t at = 0; out.size() > smallest_page_bytes && at < out.size();
         at += window_bytes) {
      ask_for_pages(filter_.data() + offset + at, std::min(window_bytes, out.size() - at));
    }
    return guarded([&] {
             std::memcpy(out.data(), filter_.data() + offset, out.size());
             return 0;
           }) == 0;
  }

 private:
  const std::shared_ptr<MDB_env> environment_;
  const MDB_dbi database_;
  const BytesView filter_;
};

/// Opens the databases of a file. Their handles are valid after finish().
class Opening {
 public:
  explicit Opening(const std::string& path)
      : path_(path), environment_(open_environment(path, MDB_RDONLY, spare_map_bytes)) {
    code_ = environment_ ? begin(environment_->get(), MDB_RDONLY, transaction_) : MDB_INVALID;
  }

  /// `name` is null for the main database.
  MDB_dbi database(const char* name) {
    MDB_dbi handle = 0;
    run([&] { return mdb_dbi_open(transaction_.get(), name, 0, &handle); });
    return handle;
  }

  /// Returns an empty view if the key is absent.
  BytesView get(MDB_dbi database, BytesView key) {
    MDB_val borrowed = borrow(key);
    MDB_val value{};
    run([&] {
      const int code = mdb_get(transaction_.get(), database, &borrowed, &value);
      return code == MDB_NOTFOUND ? 0 : code;
    });
    return code_ == 0 ? view(value) : BytesView();
  }

  MDB_stat statistics(MDB_dbi database) {
    MDB_stat out{};
    run([&] { return mdb_stat(transaction_.get(), database, &out); });
    return out;
  }

  [[nodiscard]] bool is_fine() const { return code_ == 0; }

  [[nodiscard]] Result<std::shared_ptr<MDB_env>> finish() {
    if (!environment_) return std::unexpected(environment_.error());
    if (code_ == 0) code_ = mdb_txn_commit(transaction_.release());
    if (code_ != 0) return refuse(code_, "cannot read " + path_);
    close_descriptor(environment_->get());
    return std::shared_ptr<MDB_env>(*std::move(environment_));
  }

 private:
  template <class Call>
  void run(const Call& call) {
    if (code_ == 0) code_ = guarded(call);
  }

  const std::string& path_;
  Result<Environment> environment_;
  Transaction transaction_;
  int code_ = 0;
};

/// Finds the first and the last key, and estimates the size from the first entries. Returns false
/// if they are unreadable.
bool describe(runs::MainFile::Part& part, const MDB_stat& statistics) {
  constexpr std::uint64_t sampled_entries = 2000;
  using enum SortedCursor::Move;
  const auto cursor = part.file->cursor();
  SortedCursor::Item item;
  if (cursor->move(last, item) != SortedCursor::Found::item) return false;
  part.last = item.key;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  for (; count < sampled_entries; ++count) {
    if (cursor->move(count == 0 ? first : next, item) != SortedCursor::Found::item) break;
    if (count == 0) part.first = item.key;
    // LMDB counts the pages that large values have for themselves.
    const std::uint64_t whole = runs::entry_bytes({.key = item.key, .value = item.value});
    bytes +=
        whole <= statistics.ms_psize ? whole : runs::entry_bytes({.key = item.key, .value = {}});
  }
  if (count == 0) return false;
  part.entries = statistics.ms_entries;
  part.entry_bytes =
      bytes * part.entries / count + statistics.ms_overflow_pages * statistics.ms_psize;
  return true;
}

}  // namespace

Result<std::shared_ptr<const runs::SortedFile>> open_run(const std::string& path) {
  Opening opening(path);
  const MDB_dbi entries = opening.database(entries_database);
  BytesView filter = opening.get(opening.database(nullptr), filter_key);
  filter.remove_prefix(std::min(filter.size(), filter_padding_bytes));
  auto environment = opening.finish();
  if (!environment) return std::unexpected(std::move(environment).error());
  // The filter is written last. Without it, damage has made LMDB choose an unfinished state.
  if (filter.empty()) return refuse(MDB_CORRUPTED, "cannot read " + path);
  return std::make_shared<const Database>(*std::move(environment), entries, filter);
}

Result<runs::MainFile> open_main(const std::string& path) {
  constexpr std::array<const char*, spaces> names = {"records", "trees", "hints", "acceptors",
                                                     "meta"};
  // An earlier release may have ended while it created the file.
  if (struct stat facts{}; ::stat(path.c_str(), &facts) == 0 && facts.st_size == 0) return {};
  Opening opening(path);
  const std::uint64_t named = opening.statistics(opening.database(nullptr)).ms_entries;
  if (named == 0 && opening.is_fine()) return {};
  const MDB_dbi own = opening.database(own_database);
  ByteReader format(opening.get(own, format_key));
  const BytesView stored_position = opening.get(own, "position");
  ByteReader position(stored_position);
  runs::MainFile out{.format = format.u16(), .position = {position.u64()}, .parts = {}};
  std::array<MDB_dbi, spaces> databases{};
  std::array<MDB_stat, spaces> statistics{};
  // The file has all spaces, unless it has only its format. So a damaged name is an error.
  for (std::size_t i = 0; i < spaces && named > 1; ++i) {
    databases[i] = opening.database(names[i]);
    statistics[i] = opening.statistics(databases[i]);
  }
  const auto environment = opening.finish();
  if (!environment) return std::unexpected(environment.error());
  bool is_whole = format.ok() && out.format > 0 && (stored_position.empty() || position.finished());
  for (std::size_t i = 0; i < spaces && is_whole; ++i) {
    if (statistics[i].ms_entries == 0) continue;
    auto& part = out.parts.emplace_back();
    part.space = static_cast<Space>(i + 1);
    part.file = std::make_shared<const Database>(*environment, databases[i], BytesView());
    is_whole = describe(part, statistics[i]);
  }
  if (!is_whole) return refuse(MDB_CORRUPTED, "cannot read " + path);
  return out;
}

}  // namespace coterie::lmdb
