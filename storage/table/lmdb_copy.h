#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "storage/table/lmdb_file.h"

namespace coterie::lmdb {

/// A compact copy of a table that is still being written. The copy grows in key order, in a folder
/// of its own. Each commit to the table is repeated in the part that has been copied. So when the
/// copy reaches the last key, it equals the table, and can replace it with one rename. Until then a
/// crash only leaves a folder to delete. Used by the thread that commits.
class Copy {
 public:
  /// `directory` is that of the table.
  [[nodiscard]] static Result<std::unique_ptr<Copy>> open(const std::string& directory,
                                                          std::uint64_t map_bytes);
  /// Deletes the unfinished copy of the table in `directory`, if there is one.
  static void remove(const std::string& directory);
  ~Copy();
  Copy(const Copy&) = delete;
  Copy& operator=(const Copy&) = delete;

  /// Copies the next entries of `table`. The last step also copies the log position.
  [[nodiscard]] Result<void> step(const File& table);
  /// Call this after `entries` were committed to the table.
  [[nodiscard]] Result<void> repeat(std::span<const Table::Entry> entries);
  [[nodiscard]] bool is_whole() const { return space_ == spaces; }
  [[nodiscard]] std::uint64_t copied_entries() const { return copied_entries_; }
  [[nodiscard]] const std::shared_ptr<File>& file() const { return file_; }

 private:
  explicit Copy(std::string directory) : directory_(std::move(directory)) {}

  std::string directory_;
  std::shared_ptr<File> file_;
  // The copy has the spaces with an index below space_, and the keys of that space below next_key_.
  std::size_t space_ = 0;
  Bytes next_key_;
  std::uint64_t copied_entries_ = 0;
};

}  // namespace coterie::lmdb
