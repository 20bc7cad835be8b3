#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "storage/runs/merges.h"
#include "storage/runs/run_folder.h"
#include "storage/table/table.h"

namespace coterie::runs {

/// The files that one commit writes: one for each space that changes, or several on a small disk.
/// Many streamed records get files of their own, in an older run if that has room for them.
/// The destructor removes them, unless a version with them was published.
class NewRuns {
 public:
  /// Leaves out the markers for keys that `version` surely lacks. If `skips_unchanged`, it looks
  /// each key up, and also leaves out the values that the table has already.
  NewRuns(const Version& version, std::span<const Table::Entry> entries, bool skips_unchanged);

  /// The disk space that the files need.
  [[nodiscard]] std::uint64_t file_bytes() const;
  /// True if a merge would afterwards free more than the entries take.
  [[nodiscard]] bool frees_room() const;
  [[nodiscard]] bool changes(Space space) const { return !parts_[index_of(space)].entries.empty(); }
  /// Writes the files, and adds them to `next`. Errors: read_only, io.
  [[nodiscard]] Result<void> write(RunFolder& folder, const Merges& merges, Version& next);

 private:
  struct Part {
    std::vector<const Table::Entry*> entries;
    std::uint64_t entry_bytes = 0;
    std::uint64_t dead_bytes = 0;
  };

  using Entries = std::span<const Table::Entry* const>;

  [[nodiscard]] Result<void> write_streamed(RunFolder& folder, const Merges& merges, Version& next);
  /// Writes the first entries into one file, and removes them from `entries`.
  [[nodiscard]] Result<std::shared_ptr<const RunFile>> write_file(RunFolder& folder,
                                                                  std::uint64_t most_bytes,
                                                                  Runs older, const Part& part,
                                                                  Entries& entries);

  std::array<Part, spaces> parts_;
  std::vector<std::unique_ptr<RunFolder::NewFile>> files_;
};

}  // namespace coterie::runs
