#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/key_order.h"
#include "storage/runs/key_filter.h"
#include "storage/runs/key_index.h"
#include "storage/runs/sorted_files.h"
#include "storage/runs/write_pace.h"
#include "storage/store.h"

/// The files of a run. Each entry has a checksum, and a *link*, which is a hash of the key before
/// it. Two neighbours with a matching link prove that the file has no key between them. So damage
/// cannot hide a key, which would uncover an older value in another run.
namespace coterie::runs {

/// What the manifest says about a file.
struct FileFacts {
  std::uint64_t number = 0;
  Space space = Space::records;
  /// True if this is a space of the `data.mdb` of an earlier release.
  bool is_old = false;
  Bytes first;
  Bytes last;
  std::uint64_t entries = 0;
  std::uint64_t filter_blocks = 0;
  std::uint64_t file_bytes = 0;
  std::uint64_t entry_bytes = 0;  // the sum of entry_bytes() over all entries
  /// An estimate of the bytes in its markers, and in the entries of older runs that it hides.
  std::uint64_t dead_bytes = 0;

  bool operator==(const FileFacts&) const = default;
};

/// The views are valid as long as the file is open.
struct RunEntry {
  BytesView key;
  std::optional<BytesView> value;  // nullopt for a marker, which says that the key is erased
};

/// Returns about how much of a file an entry takes, including its share of its page's unused space.
[[nodiscard]] inline std::uint64_t entry_bytes(const RunEntry& entry) {
  constexpr std::uint64_t page_bytes = 4096;
  constexpr std::uint64_t page_header_bytes = 16;
  constexpr std::uint64_t head_bytes = 16;  // ours and LMDB's
  constexpr std::uint64_t filter_bytes = 2;
  const std::uint64_t value = entry.value.value_or(BytesView()).size();
  const std::uint64_t in_leaf = head_bytes + entry.key.size() + value;
  const std::uint64_t entries_a_page = (page_bytes - page_header_bytes) / in_leaf;
  if (entries_a_page >= 2) return filter_bytes + page_bytes / entries_a_page;
  // A larger value has whole pages of its own.
  return filter_bytes + in_leaf - value + ((value + 2 * head_bytes) / page_bytes + 1) * page_bytes;
}

/// Returns the lowest key above `key`.
[[nodiscard]] inline Bytes key_after(BytesView key) {
  return Bytes(key) + '\0';
}

/// The memory that the files of one table share. Each part may be null.
struct FileMemory {
  MemoryShare filters;
  MemoryShare indexes;
};

/// A file of a run. Any thread may call its methods.
class RunFile {
 public:
  RunFile(FileFacts facts, std::string path, std::shared_ptr<const SortedFile> file,
          const FileMemory& memory = {});
  /// Stands for a file that cannot be opened. It is damaged, and its filter rules no key out.
  RunFile(FileFacts facts, std::string path);
  ~RunFile();
  RunFile(const RunFile&) = delete;
  RunFile& operator=(const RunFile&) = delete;

  [[nodiscard]] const FileFacts& facts() const { return facts_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  /// Asks the filter. `hash` is the hash64() of a key or of a partition_key_prefix().
  [[nodiscard]] bool may_hold(std::uint64_t hash) const {
    return facts_.is_old || filter_.may_hold(hash);
  }
  [[nodiscard]] const KeyFilter& filter() const { return filter_; }
  [[nodiscard]] const KeyIndex& index() const { return index_; }
  /// Returns nullopt if the file has no entry for the key. `hash` is its hash64(). If the index
  /// lacks the key, it learns it. Errors: corrupt.
  [[nodiscard]] Result<std::optional<RunEntry>> find(BytesView key, std::uint64_t hash) const;
  /// Puts all keys into the index. This reads the file, so call it while that is still in memory.
  void fill_index(WritePace& pace) const;
  /// True once a read has met damage.
  [[nodiscard]] bool is_damaged() const { return is_damaged_; }

  using OnEntry = std::function<Result<void>(const RunEntry& entry)>;
  using OnGap = std::function<Result<void>(BytesView from, BytesView to)>;
  /// Reports the good entries of a damaged file, and the ranges in which entries are missing, in
  /// key order. Stops at a callback's first error. Requires a file that is not old.
  [[nodiscard]] Result<void> read_remains(const OnEntry& on_entry, const OnGap& on_gap) const;

 private:
  friend class FileCursor;

  const FileFacts facts_;
  const std::string path_;
  const std::shared_ptr<const SortedFile> file_;
  const KeyFilter filter_;
  const KeyIndex index_;
  // Making a cursor costs as much as a search, so the file keeps one for the next reader.
  mutable std::atomic<SortedCursor*> idle_cursor_ = nullptr;
  mutable std::atomic<bool> is_damaged_ = false;
};

/// Reads the entries of a file in order, and checks each one. The file must outlive the cursor.
class FileCursor {
 public:
  using Found = SortedCursor::Found;

  explicit FileCursor(const RunFile& file);
  ~FileCursor();
  FileCursor(const FileCursor&) = delete;
  FileCursor& operator=(const FileCursor&) = delete;

  /// Moves to the first key that is not below `key`.
  [[nodiscard]] Found seek(BytesView key);
  /// Moves to the last key that is below `key`.
  [[nodiscard]] Found seek_below(BytesView key);
  [[nodiscard]] Found next();
  [[nodiscard]] Found previous();
  void read_ahead(ScanOrder order) { file_.file_->read_ahead(item_, order, window_); }
  [[nodiscard]] const RunEntry& entry() const { return entry_; }
  /// Returns the error for Found::damage, and marks the file as damaged.
  [[nodiscard]] std::unexpected<Error> damage() const;

 private:
  friend class RunFile;

  [[nodiscard]] bool decode();
  [[nodiscard]] bool is_below_next();
  [[nodiscard]] bool is_above_previous();
  [[nodiscard]] Found rewind_from_end(BytesView above);

  const RunFile& file_;
  std::unique_ptr<SortedCursor> cursor_;
  SortedCursor::Item item_;
  RunEntry entry_;
  std::uint64_t hash_ = 0;
  std::uint64_t link_ = 0;
  std::uintptr_t window_ = 0;
};

/// Writes the entries of a new file, with their heads and the filter.
class FileWriter {
 public:
  FileWriter(std::uint64_t number, Space space, std::unique_ptr<SortedWriter> writer);

  /// Keys must ascend. Errors: those of SortedWriter.
  [[nodiscard]] Result<void> add(const RunEntry& entry);
  [[nodiscard]] const FileFacts& facts() const { return facts_; }
  /// Syncs and closes the file. Requires at least one entry. For `older_keys`, see filter_blocks().
  [[nodiscard]] Result<void> finish(std::uint64_t older_keys);

 private:
  FileFacts facts_;
  std::unique_ptr<SortedWriter> writer_;
  std::vector<std::uint64_t> hashes_;
  std::uint64_t last_hash_ = 0;
};

}  // namespace coterie::runs
