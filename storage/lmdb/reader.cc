#include "storage/lmdb/reader.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/codec.h"
#include "storage/lmdb/environment.h"
#include "storage/lmdb/guard.h"
#include "storage/lmdb/mapped_file.h"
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

/// Finds the databases and the single values of a file, and remembers the first error.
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

}  // namespace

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

}  // namespace coterie::lmdb
