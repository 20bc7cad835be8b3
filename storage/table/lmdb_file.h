#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "storage/table/table.h"

// Declared here so that our headers need not include lmdb.h.
struct MDB_env;
struct MDB_txn;

namespace coterie::lmdb {

inline constexpr std::uint16_t format_version = 1;
/// Tables leave this much of the disk to the node's small files, such as epochs.
inline constexpr std::uint64_t small_files_bytes = 4U << 20;

/// The sizes of a table's file after a commit.
struct Measures {
  std::uint64_t page_bytes = 0;
  std::uint64_t used_bytes = 0;
  std::uint64_t unused_bytes = 0;  // the free pages, which later commits can reuse
  std::uint64_t aside_bytes = 0;   // the disk space that the file holds beyond its last page
  std::uint64_t packed_bytes = 0;  // an estimate of the size of a compact copy
  std::uint64_t gap_bytes = 0;     // see Table::Sizes
  std::array<std::uint64_t, spaces> entries{};
  /// For each length, the number of runs of so many consecutive free pages. Counting them takes
  /// time, so it is done only while both the disk and the file are short of free space.
  std::optional<std::map<std::uint64_t, std::uint64_t>> free_runs;

  [[nodiscard]] std::uint64_t file_bytes() const { return used_bytes + unused_bytes; }
};

/// One open LMDB environment, and all that writes to it. Any thread may begin read transactions in
/// environment(). The other methods are for one thread at a time.
class File {
 public:
  /// Opens or creates the file in `directory`. Errors: those of LmdbTable::open().
  [[nodiscard]] static Result<std::shared_ptr<File>> open(const std::string& directory,
                                                          std::uint64_t map_bytes);
  ~File();
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  [[nodiscard]] MDB_env* environment() const { return environment_; }
  [[nodiscard]] unsigned database(Space space) const { return databases_[index_of(space)]; }
  [[nodiscard]] Result<LogPosition> position(MDB_txn* transaction) const;

  /// See Table::commit().
  [[nodiscard]] Result<void> commit(std::span<const Table::Entry> entries,
                                    std::optional<LogPosition> position);
  [[nodiscard]] Result<Measures> measure() const;
  /// See Table::set_aside().
  void set_aside(std::uint64_t bytes, bool gives_back);
  /// Gives all space that was set aside back to the file system.
  void give_back_aside();
  [[nodiscard]] std::uint64_t aside_bytes() const;
  [[nodiscard]] std::uint64_t disk_free_bytes() const;
  /// Moves the file into another directory, where it replaces the file of a table. The caller must
  /// sync that directory.
  [[nodiscard]] Result<void> move_to(const std::string& directory);

 private:
  /// How well the leaf pages are filled. LMDB does not know that, so each commit keeps count.
  struct Fill {
    std::uint64_t held_bytes = 0;  // the size of the leaf pages if they were all full
    std::uint64_t gap_bytes = 0;
  };

  File(MDB_env* environment, std::string directory);
  [[nodiscard]] Result<void> open_databases();
  [[nodiscard]] Result<void> load_fill();
  [[nodiscard]] Result<std::int64_t> apply(MDB_txn* transaction, Space space,
                                           std::span<const Table::Entry> entries) const;
  [[nodiscard]] std::int64_t share_of_leaf(BytesView key, BytesView value) const;
  [[nodiscard]] std::uint64_t leaf_bytes(MDB_txn* transaction) const;
  [[nodiscard]] std::uint64_t end_of_pages() const;
  [[nodiscard]] Result<void> count_free_pages(MDB_txn* transaction, Measures& out) const;
  [[nodiscard]] int descriptor() const;

  MDB_env* environment_;
  std::string directory_;
  std::uint64_t page_bytes_ = 0;
  std::array<unsigned, spaces> databases_{};
  unsigned own_database_ = 0;
  Fill fill_;
};

}  // namespace coterie::lmdb
