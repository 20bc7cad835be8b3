#include "storage/lmdb/lmdb_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "base/codec.h"
#include "storage/lmdb/environment.h"
#include "storage/lmdb/guard.h"
#include "storage/lmdb/mapped_file.h"
#include "storage/lmdb/remains.h"
#include "storage/lmdb/tree_cursor.h"
#include "storage/runs/run_file.h"

namespace coterie::lmdb {
namespace {

using runs::SortedCursor;

/// The kernel may shorten a request for more pages in advance.
constexpr std::size_t window_bytes = 128U << 10;

/// One database of an open file.
class Database final : public runs::SortedFile {
 public:
  /// `filter` is empty for a space of `data.mdb`.
  Database(std::shared_ptr<const MappedFile> file, const TreeHead& tree, BytesView filter)
      : file_(std::move(file)), tree_(tree), filter_(filter) {}

  [[nodiscard]] std::unique_ptr<SortedCursor> cursor() const override {
    return std::make_unique<TreeCursor>(*file_, tree_);
  }

  void read_ahead(const SortedCursor::Item& item, ScanOrder order,
                  std::uintptr_t& window) const override {
    constexpr std::size_t windows_ahead = 3;
    // The pages of `data.mdb` lie in no order. Those of a run ascend.
    const auto here = reinterpret_cast<std::uintptr_t>(item.key.data()) / window_bytes;
    const auto before = std::exchange(window, here);
    if (before == here || before == 0 || filter_.empty()) return;
    const char* begin = item.key.data();
    if (order == ScanOrder::descending) {
      begin -=
          std::min(windows_ahead * window_bytes, static_cast<std::size_t>(begin - file_->page(0)));
    }
    for (std::size_t i = 0; i < windows_ahead; ++i) {
      ask_for_pages(begin + i * window_bytes, window_bytes);
    }
  }

  [[nodiscard]] std::uint64_t place_of(const SortedCursor::Item& item) const override {
    return node_offset(*file_, item) / node_alignment;
  }

  [[nodiscard]] bool show(std::uint64_t place, BytesView key,
                          SortedCursor::Item& item) const override {
    return read_node(*file_, place * node_alignment, key, item);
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
  const std::shared_ptr<const MappedFile> file_;
  const TreeHead tree_;
  const BytesView filter_;
};

/// Looks up LMDB databases and values while a file is opened. It keeps the first error.
class Opening {
 public:
  explicit Opening(const MappedFile& file) : file_(file) {}

  /// Returns an empty view if the key is absent. Read the value only inside guarded().
  BytesView locate(const TreeHead& tree, BytesView key) {
    SortedCursor::Item item;
    const auto found = TreeCursor(file_, tree).locate(key, item);
    if (found == SortedCursor::Found::damage) note(MDB_CORRUPTED);
    return found == SortedCursor::Found::item ? item.value : BytesView();
  }

  /// Returns a copy of a short value, or no bytes if the key is absent.
  Bytes get(const TreeHead& tree, BytesView key) {
    const BytesView value = locate(tree, key).substr(0, smallest_page_bytes);
    Bytes copy(value.size(), '\0');
    note(guarded([&] {
      value.copy(copy.data(), copy.size());
      return 0;
    }));
    return copy;
  }

  TreeHead database(BytesView name) {
    const Bytes stored = get(file_.main(), name);
    TreeHead tree;
    if (stored.size() != sizeof tree) note(stored.empty() ? MDB_NOTFOUND : MDB_INCOMPATIBLE);
    if (code_ == 0) std::memcpy(&tree, stored.data(), sizeof tree);
    return tree;
  }

  /// Returns an error code of LMDB, or 0.
  [[nodiscard]] int code() const { return code_; }

 private:
  void note(int code) {
    if (code_ == 0) code_ = code;
  }

  const MappedFile& file_;
  int code_ = 0;
};

/// Finds the first and the last key, and estimates the size from the first entries. Returns false
/// if they are unreadable.
bool describe(runs::MainFile::Part& part, const TreeHead& tree, std::size_t page_bytes) {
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
    bytes += whole <= page_bytes ? whole : runs::entry_bytes({.key = item.key, .value = {}});
  }
  if (count == 0) return false;
  part.entries = tree.entries;
  part.entry_bytes = bytes * part.entries / count + tree.overflow_pages * page_bytes;
  return true;
}

Result<std::shared_ptr<const runs::SortedFile>> open_run(const std::string& path) {
  const auto file = MappedFile::open(path);
  if (!file) return std::unexpected(file.error());
  Opening opening(**file);
  const TreeHead entries = opening.database(entries_database);
  BytesView filter = opening.locate((*file)->main(), filter_key);
  filter.remove_prefix(std::min(filter.size(), filter_padding_bytes));
  if (opening.code() != 0) return refuse(opening.code(), "cannot read " + path);
  // The filter is written last. Without it, damage has made LMDB choose an unfinished state.
  if (filter.empty()) return refuse(MDB_CORRUPTED, "cannot read " + path);
  return std::make_shared<const Database>(*file, entries, filter);
}

Result<runs::MainFile> open_main(const std::string& path) {
  constexpr std::array<const char*, spaces> names = {"records", "trees", "hints", "acceptors",
                                                     "meta"};
  // An earlier release may have ended while it created the file.
  if (struct stat facts{}; ::stat(path.c_str(), &facts) == 0 && facts.st_size == 0) return {};
  const auto file = MappedFile::open(path);
  if (!file) return std::unexpected(file.error());
  const std::size_t named = (*file)->main().entries;
  if (named == 0) return {};
  Opening opening(**file);
  const TreeHead own = opening.database(own_database);
  const Bytes stored_format = opening.get(own, format_key);
  const Bytes stored_position = opening.get(own, "position");
  ByteReader format(stored_format);
  ByteReader position(stored_position);
  runs::MainFile out{.format = format.u16(), .position = {position.u64()}, .parts = {}};
  std::array<TreeHead, spaces> trees;
  // The file has all spaces, unless it has only its format. So a damaged name is an error.
  for (std::size_t i = 0; i < spaces && named > 1; ++i) trees[i] = opening.database(names[i]);
  if (opening.code() != 0) return refuse(opening.code(), "cannot read " + path);
  bool is_whole = format.ok() && out.format > 0 && (stored_position.empty() || position.finished());
  for (std::size_t i = 0; i < spaces && is_whole; ++i) {
    if (trees[i].entries == 0) continue;
    auto& part = out.parts.emplace_back();
    part.space = static_cast<Space>(i + 1);
    part.file = std::make_shared<const Database>(*file, trees[i], BytesView());
    is_whole = describe(part, trees[i], (*file)->page_bytes());
  }
  if (!is_whole) return refuse(MDB_CORRUPTED, "cannot read " + path);
  return out;
}

/// This is only address space. It must exceed the largest file.
constexpr std::uint64_t writer_map_bytes = std::uint64_t{8} << 30;
/// LMDB keeps the pages of a transaction in memory, so a transaction ends at this size.
constexpr std::size_t transaction_bytes = 2U << 20;

/// Nobody reads the file before finish() has synced it, so its transactions need no syncs.
class Writer final : public runs::SortedWriter {
 public:
  Writer(std::string path, Environment environment)
      : path_(std::move(path)), environment_(std::move(environment)) {}

  Result<void> add(BytesView key, BytesView head, BytesView rest) override {
    int code = transaction_ == nullptr ? begin_transaction() : 0;
    MDB_val borrowed = borrow(key);
    MDB_val value{.mv_size = head.size() + rest.size(), .mv_data = nullptr};
    if (code == 0) code = mdb_cursor_put(cursor_, &borrowed, &value, MDB_APPEND | MDB_RESERVE);
    if (code != 0) return result(code);
    RoomyWriter writer(static_cast<char*>(value.mv_data));
    writer.raw(head);
    writer.raw(rest);
    unwritten_bytes_ += key.size() + value.mv_size;
    return unwritten_bytes_ < transaction_bytes ? Result<void>() : result(write_out());
  }

  Result<void> finish(BytesView filter) override {
    int code = transaction_ == nullptr ? begin_transaction() : 0;
    const Bytes padded = Bytes(filter_padding_bytes, '\0').append(filter);
    MDB_val key = borrow(filter_key);
    MDB_val value = borrow(padded);
    MDB_dbi main = 0;
    if (code == 0) code = mdb_dbi_open(transaction_.get(), nullptr, 0, &main);
    if (code == 0) code = mdb_put(transaction_.get(), main, &key, &value, 0);
    if (code == 0) code = commit(std::move(transaction_));
    if (code != 0) return result(code);
    // Truncating frees the space that was taken beyond the end of the file.
    const int file = descriptor_of(environment_.get());
    const bool is_done = ::ftruncate(file, ::lseek(file, 0, SEEK_END)) == 0 && ::fsync(file) == 0;
    return result(is_done ? 0 : errno);
  }

 private:
  [[nodiscard]] Result<void> result(int code) const {
    if (code == 0) return {};
    auto refusal = refuse(code, "cannot write " + path_);
    if (refusal.error().code == ErrorCode::corrupt) refusal.error().code = ErrorCode::io;
    return refusal;
  }

  int begin_transaction() {
    MDB_dbi entries = 0;
    int code = begin(environment_.get(), 0, transaction_);
    if (code == 0) code = mdb_dbi_open(transaction_.get(), entries_database, MDB_CREATE, &entries);
    return code != 0 ? code : mdb_cursor_open(transaction_.get(), entries, &cursor_);
  }

  /// Commits the transaction, waits until the pages of the previous one are written, and starts to
  /// write the new pages. So a sync of the log never waits behind a whole file.
  int write_out() {
    unwritten_bytes_ = 0;
    if (const int code = commit(std::move(transaction_)); code != 0) return code;
    constexpr unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
    // The system reports a failed write only once, so this error must not be ignored.
    if (::sync_file_range(descriptor_of(environment_.get()), 0, 0, flags) == 0) return 0;
    return errno == ENOSYS || errno == EINVAL || errno == EPERM ? 0 : errno;
  }

  const std::string path_;
  const Environment environment_;
  Transaction transaction_;
  MDB_cursor* cursor_ = nullptr;  // LMDB frees it with the transaction
  std::size_t unwritten_bytes_ = 0;
};

}  // namespace
}  // namespace coterie::lmdb

namespace coterie {

LmdbFiles::LmdbFiles(std::string root) : root_(std::move(root) + "/") {
  lmdb::catch_faults();
}

Result<std::unique_ptr<runs::SortedWriter>> LmdbFiles::create(const std::string& path,
                                                              std::uint64_t expected_bytes) {
  auto environment = lmdb::open_environment(root_ + path, MDB_NOSYNC, lmdb::writer_map_bytes);
  if (!environment) return std::unexpected(std::move(environment).error());
  // If the space cannot be taken now, the writes will tell whether there is enough.
  (void)::fallocate(lmdb::descriptor_of(environment->get()), FALLOC_FL_KEEP_SIZE, 0,
                    static_cast<off_t>(expected_bytes));
  return std::make_unique<lmdb::Writer>(root_ + path, *std::move(environment));
}

Result<std::shared_ptr<const runs::SortedFile>> LmdbFiles::open(const std::string& path) {
  return lmdb::open_run(root_ + path);
}

Result<std::shared_ptr<const runs::SortedFile>> LmdbFiles::open_remains(const std::string& path) {
  return lmdb::open_remains(root_ + path);
}

Result<runs::MainFile> LmdbFiles::open_main(const std::string& path) {
  return lmdb::open_main(root_ + path);
}

/// The file may be open for reading meanwhile. That is safe without locks, because one transaction
/// reuses no page of the state before it.
Result<void> LmdbFiles::set_format(const std::string& path, std::uint16_t format) {
  const auto environment = lmdb::open_environment(root_ + path, 0, lmdb::writer_map_bytes);
  if (!environment) return std::unexpected(environment.error());
  Bytes encoded;
  ByteWriter(encoded).u16(format);
  MDB_val key = lmdb::borrow(lmdb::format_key);
  MDB_val value = lmdb::borrow(encoded);
  lmdb::Transaction transaction;
  MDB_dbi own = 0;
  int code = lmdb::begin(environment->get(), 0, transaction);
  if (code == 0) code = mdb_dbi_open(transaction.get(), lmdb::own_database, MDB_CREATE, &own);
  if (code == 0) code = mdb_put(transaction.get(), own, &key, &value, 0);
  if (code == 0) code = lmdb::commit(std::move(transaction));
  if (code != 0) return lmdb::refuse(code, "cannot write " + root_ + path);
  return {};
}

}  // namespace coterie
