#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/backup/items.h"

namespace coterie::backup {

/// What the end of a backup's file says about the backup.
struct Summary {
  std::uint64_t number = 0;
  std::uint64_t builds_on = 0;  ///< how many backups before it are needed; 0 for a full backup
  std::uint64_t base_hash = 0;  ///< the Tally::hash of the backup before it, if it needs that one
  Tally tally;
  std::string description;  ///< JSON: the cluster, the time, buckets and accounts
  std::uint64_t file_bytes = 0;
};

/// A backup with all patches that make up its items, the oldest first.
struct Chain {
  Summary summary;
  std::vector<Blocks> patches;
};

/// Is told from time to time which part of some work is done, from 0 to 1.
using Progress = std::function<void(double)>;

/// The backups in one directory. Each is one file, which never changes once it has its name.
class Directory {
 public:
  explicit Directory(FileSystem& files) : files_(files) {}

  /// Returns the numbers of all backups, ascending.
  [[nodiscard]] Result<std::vector<std::uint64_t>> numbers() const;
  /// Errors: not_found, corrupt, unsupported_version, io.
  [[nodiscard]] Result<Chain> open(std::uint64_t number) const;

  /// Passes all items of a new backup to `sink`, and returns the backup's description. `known` are
  /// the items of the backup before it. `scratch` is an empty file that is removed afterwards.
  using Source =
      std::function<Result<std::string>(Items& known, const Blocks& scratch, const ItemSink& sink)>;
  /// Writes the next backup. `base` is the newest backup, or empty for a full one. The caller must
  /// have locked the directory. After an error or a crash, the new backup does not exist.
  [[nodiscard]] Result<Summary> write(const Chain& base, const Source& source);

 private:
  [[nodiscard]] Result<Chain> open_one(std::uint64_t number) const;
  [[nodiscard]] Result<Blocks> create(const std::string& name);
  [[nodiscard]] Result<Summary> write_unfinished(const Chain& base, const Source& source);

  FileSystem& files_;
};

[[nodiscard]] std::string file_name(std::uint64_t number);
/// Checks the checksums of all blocks.
[[nodiscard]] Result<void> verify_blocks(Blocks blocks, const Progress& progress);
/// Applies the patches, and checks that the result is the list of items that was backed up.
[[nodiscard]] Result<void> verify_items(const Chain& chain, const Progress& progress);

}  // namespace coterie::backup
