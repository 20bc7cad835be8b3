#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "storage/values/value_files.h"
#include "storage/values/value_reader.h"

namespace coterie {

/// Gives the space of dead values back to the file system. It punches holes where they were, which
/// writes no value again and works on a full disk. It moves the living values out of a file only if
/// holes cannot free enough. It runs on the checkpoint thread.
///
/// The work on a file has two steps. The event loop must have a turn between them, because until
/// then it may still follow a reference that a commit has replaced.
class ValueCollector {
 public:
  struct Range {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
  };
  /// The parts of one file that can be freed.
  struct Finding {
    std::uint64_t file = 0;
    std::uint64_t dead_bytes = 0;  // of the file's account, when it was inspected
    std::vector<Range> holes = {};
    bool is_empty = false;
    std::vector<ValueFiles::Note> erased_lists = {};
  };
  struct Inspection {
    std::optional<Finding> finding = {};
    /// True if a file has dead space, but is still a segment of the log.
    bool waits_for_log = false;
    /// True if a file with dead space was left out, because work on it has failed.
    bool has_skipped = false;
  };

  ValueCollector(FileSystem& files, const Table& table, ValueFiles& values)
      : files_(files), table_(table), values_(values) {}

  /// Inspects one file whose share of dead bytes has reached the level `worth`. The level
  /// `Dead::some` is for a full disk, so the inspection then moves no values.
  [[nodiscard]] Result<Inspection> inspect(value_ledger::Account::Dead worth);
  [[nodiscard]] Result<void> reclaim(const Finding& finding);

 private:
  struct Living {
    ValueName name;
    Range range;
  };

  [[nodiscard]] Result<Finding> inspect_file(std::uint64_t file, std::uint64_t file_bytes,
                                             bool may_move);
  [[nodiscard]] Result<std::vector<Living>> living(std::uint64_t file,
                                                   std::vector<Table::Entry> listed) const;
  [[nodiscard]] Result<void> move_out(std::uint64_t file, const std::vector<Living>& values);
  [[nodiscard]] Result<void> free_space(const Finding& finding);
  [[nodiscard]] std::unexpected<Error> skip(std::uint64_t file, const Error& why);

  FileSystem& files_;
  const Table& table_;
  ValueFiles& values_;
  bool can_punch_ = true;
  /// These files are left alone for a while, so that their errors do not hold up the other work.
  std::set<std::uint64_t> failing_;
  /// Inspections begin after this file. On a full disk, another file may free the space that this
  /// file needs.
  std::uint64_t last_failed_ = 0;
  std::uint64_t inspections_ = 0;
};

}  // namespace coterie
