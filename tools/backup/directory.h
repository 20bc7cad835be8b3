#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/backup/items.h"

namespace coterie::backup {

/// Describes a backup. It is stored at the end of the backup's file.
struct Summary {
  std::uint64_t number = 0;
  std::uint64_t builds_on = 0;  ///< how many earlier backups this one needs; 0 for a full backup
  /// The hash of the previous backup's list of items (Tally::hash). Set only if this backup builds
  /// on the previous one.
  std::uint64_t base_hash = 0;
  Tally tally;
  std::string description;  ///< JSON: the cluster, the time, buckets and accounts
  std::uint64_t file_bytes = 0;
  /// The index of the directory's key that encrypts the backup, or nullopt if it is not encrypted.
  std::optional<std::size_t> key = {};
};

/// A backup as the list of patches needed to rebuild its items, oldest patch first.
struct Chain {
  Summary summary;
  std::vector<Blocks> patches;
};

/// A callback that gets the fraction of the work that is done, from 0 to 1.
using Progress = std::function<void(double)>;

/// The backups in one directory. Each is one file, which never changes once it is complete.
class Directory {
 public:
  /// The first of `keys` encrypts new backups, and each of them may open existing ones.
  explicit Directory(FileSystem& files, std::vector<SecretKey> keys = {})
      : files_(files), keys_(std::move(keys)) {}

  /// Lists the backups in the directory by their sequence numbers, in ascending order.
  [[nodiscard]] Result<std::vector<std::uint64_t>> numbers() const;
  /// Opens a backup together with the backups that it builds on. Errors: not_found, corrupt,
  /// unsupported_version, io; refused if the backup is encrypted and no key fits.
  [[nodiscard]] Result<Chain> open(std::uint64_t number) const;
  /// Returns true if a new backup is encrypted like `base`. Only then can it build on `base`.
  [[nodiscard]] bool encrypts_like(const Summary& base) const {
    return keys_.empty() ? !base.key : base.key == std::size_t{0};
  }

  /// A function that passes all items of a new backup to `sink`, and returns the backup's
  /// description. `known` has the items of the previous backup. `scratch` is an empty temporary
  /// file.
  using Source =
      std::function<Result<std::string>(Items& known, const Blocks& scratch, const ItemSink& sink)>;
  /// Writes the next backup. For an incremental backup, `base` is the newest existing backup; for a
  /// full backup, `base` is empty. The caller must have locked the directory. After an error or a
  /// crash, the new backup does not exist.
  [[nodiscard]] Result<Summary> write(const Chain& base, const Source& source);

 private:
  [[nodiscard]] Result<Chain> open_one(std::uint64_t number) const;
  [[nodiscard]] Result<Blocks> create(const std::string& name);
  [[nodiscard]] Result<Summary> write_unfinished(const Chain& base, const Source& source);

  FileSystem& files_;
  std::vector<SecretKey> keys_;
};

[[nodiscard]] std::string file_name(std::uint64_t number);
/// Checks the checksums of all blocks.
[[nodiscard]] Result<void> verify_blocks(Blocks blocks, const Progress& progress);
/// Applies the patches, and checks that the result is the list of items that was backed up.
[[nodiscard]] Result<void> verify_items(const Chain& chain, const Progress& progress);

}  // namespace coterie::backup
