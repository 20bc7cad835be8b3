#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/env/posix/posix_file.h"
#include "base/env/timers.h"
#include "base/env/worker.h"
#include "base/lifeline.h"
#include "base/log.h"
#include "node/common/identity.h"
#include "node/config/config.h"

namespace coterie {

/// Each shard has a folder that is named with this prefix and the shard's index.
inline constexpr std::string_view shard_prefix = "shard-";

/// Where a shard keeps its files.
struct ShardPlace {
  std::filesystem::path folder;
  /// The shard's name in the data directory. If the folder is on a drive, this is a symbolic link.
  std::filesystem::path link;
  /// How many shards share the disk, including this one.
  std::uint16_t sharers = 1;

  /// Makes the folder and the link durably, if they are missing.
  [[nodiscard]] Result<void> make() const;
  /// Notes that the shard's table is beyond repair, so that the next start sets its files aside.
  /// Errors: read_only, io.
  [[nodiscard]] Result<void> give_up() const;
  /// Returns true if give_up() has marked the shard, and set_aside() has not moved its files yet.
  [[nodiscard]] bool is_given_up() const;
  /// Moves the files of a shard that was given up into a subfolder, and returns that.
  /// Errors: refused if that has happened too often; read_only, io.
  [[nodiscard]] Result<std::filesystem::path> set_aside() const;
};

/// Spreads the shards of a node over `node.drives`. A shard on a drive lies in
/// DRIVE/coterie-NODE/shard-N-RANDOM, and the data directory has a link to it. The node uses only
/// the folder that the link names. If its drive is not mounted, the node refuses to start instead
/// of making an empty shard. If a replaced drive comes back, the node ignores its outdated folder.
class Drives {
 public:
  /// Finds each shard, and chooses a drive for those that do not exist yet. Locks the node's
  /// folders on the drives. Errors: not_found if a drive or a shard is missing, refused, io.
  [[nodiscard]] static Result<Drives> open(const Config& config, const Identity& identity,
                                           Log& log);

  [[nodiscard]] const ShardPlace& place(ShardIndex shard) const { return places_[shard.value]; }

  /// What one file system has.
  struct Figures {
    /// The space of its fullest shard, times the number of the node's shards.
    std::optional<std::filesystem::space_info> of_shards = {};
    std::optional<std::filesystem::space_info> of_home = {};  ///< set if it has the data directory
    /// The folders of old shards that the node does not use, unless they have been deleted.
    std::vector<std::string> unused_folders = {};
  };
  /// Returns the number of file systems that the node has folders on.
  [[nodiscard]] std::size_t disks() const { return disks_.size(); }
  /// Measures one of them. This blocks. Any thread may call it.
  [[nodiscard]] Figures measure(std::size_t disk) const;
  /// Returns the disk space of the fullest shard, times the number of shards. All shards grow
  /// alike, so the fullest one limits the node. If the disk of the data directory is nearly full,
  /// returns its space instead.
  [[nodiscard]] static std::filesystem::space_info space(std::span<const Figures> disks);

 private:
  struct Disk {
    std::optional<dev_t> device = {};
    std::filesystem::path home = {};  // the data directory, if it lies here
    std::vector<ShardPlace> places = {};
    std::vector<std::filesystem::path> unused = {};
  };

  [[nodiscard]] Disk& disk_with(const std::filesystem::path& folder);

  std::vector<ShardPlace> places_;
  std::vector<Disk> disks_;
  std::vector<DirectoryLock> locks_;
};

/// Notices that the folder of a shard was removed, renamed, or hidden by a mount. Writes and syncs
/// of open files still succeed then, but the next start would not find them.
class FolderWatch {
 public:
  using OnLost = std::function<void(const std::string& why)>;

  /// Checks once a second that each of `paths` still leads to the same file or folder as now, and
  /// calls `on_lost` once if not. The checks run on `commit`, the thread that syncs the log. If a
  /// check hangs, DiskWatch therefore sees a hung disk. The references must outlive this object.
  FolderWatch(const std::vector<std::filesystem::path>& paths, Timers& timers, Worker& commit,
              OnLost on_lost);

 private:
  struct Watched {
    std::filesystem::path path;
    dev_t device = 0;
    ino_t inode = 0;

    [[nodiscard]] bool is_lost() const;
  };

  void check_later();
  void check_paths();

  Timers& timers_;
  Worker& commit_;
  OnLost on_lost_;
  std::vector<Watched> watched_;
  Lifeline lifeline_;
};

/// Makes an empty folder and a link for each shard that has no link. A recovery must call this.
/// Otherwise Drives::open() could find an outdated folder without a link, and refuse to start.
[[nodiscard]] Result<void> make_new_shards(const Config& config, const Identity& identity);

/// Errors: not_found if one of `node.drives` is no folder.
[[nodiscard]] Result<void> check_drives(const Config& config);

/// Returns the places of the shards that were given up.
[[nodiscard]] std::vector<ShardPlace> given_up_shards(const Config& config,
                                                      const Identity& identity);

/// Returns the folders of this node's shards that no link leads to, and those that were set aside.
[[nodiscard]] std::vector<std::filesystem::path> unused_shards(const Config& config,
                                                               const Identity& identity);
/// Writes a warning for each of `folders` to the log.
void warn_of_unused_shards(const std::vector<std::filesystem::path>& folders, Log& log);

/// Returns the links of the shards that are on none of the drives.
[[nodiscard]] std::vector<std::filesystem::path> links_of_missing_shards(const Config& config,
                                                                         const Identity& identity);

}  // namespace coterie
