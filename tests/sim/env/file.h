#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/env/file.h"
#include "tests/sim/env/world.h"

namespace coterie::sim {

/// The disk of one node. It survives crashes of the node, and knows which data is synced. After a
/// power loss, the synced data is left, and a random part of the other data, in whole sectors. Of
/// the unsynced changes to a directory, a random number is left, beginning with the oldest. After a
/// clean power loss, only synced data is left. Faults::disk defines what fails. Every operation
/// changes the world's hash.
class SimFileSystem final : public FileSystem {
 public:
  static constexpr std::size_t sector_bytes = 512;

  SimFileSystem(SimWorld& world, NodeIndex node);
  SimFileSystem(const SimFileSystem&) = delete;
  SimFileSystem& operator=(const SimFileSystem&) = delete;
  ~SimFileSystem() override;

  [[nodiscard]] Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override;
  [[nodiscard]] Result<void> make_directory(const std::string& path) override;
  [[nodiscard]] Result<std::vector<std::string>> list(const std::string& directory) const override;
  [[nodiscard]] Result<void> remove(const std::string& path) override;
  /// Both names must be in the same directory.
  [[nodiscard]] Result<void> rename(const std::string& from, const std::string& to) override;
  [[nodiscard]] Result<void> link(const std::string& from, const std::string& to) override;
  [[nodiscard]] Result<void> sync_directory(const std::string& path) override;
  [[nodiscard]] Result<std::uint64_t> free_bytes() const override;

  /// A worker calls these two before and after a task. Each sync of the task takes a random time,
  /// and end_work() returns the sum. The synced data becomes durable only when that time has
  /// passed. If the node crashes earlier, the later steps of the task never happened.
  void begin_work();
  [[nodiscard]] Duration end_work();
  [[nodiscard]] Instant work_now() const;
  /// For a worker's sync of other data on this disk. Takes the time of one sync, and returns when
  /// it ends.
  [[nodiscard]] Instant pass_sync_time();

  /// A copy of the disk with only the data that would certainly survive a power loss now.
  struct Snapshot;
  [[nodiscard]] std::shared_ptr<const Snapshot> snapshot() const;
  /// Replaces the content of the disk by the snapshot. Open files cannot be used any more.
  void restore(const Snapshot& snapshot);
  /// Flips one bit of a file for good. Returns false if there is no such byte.
  bool flip_bit(const std::string& path, std::uint64_t offset, unsigned bit);
  [[nodiscard]] bool is_linked(const std::string& path) const { return names_of(find(path)) > 1; }
  /// Returns the current files and their sizes.
  [[nodiscard]] std::map<std::string, std::uint64_t> files() const;

 private:
  friend class SimFile;

  struct Change {
    std::uint64_t offset = 0;
    Bytes bytes;
    /// If not 0, the change makes the file this long.
    std::uint64_t grow_to = 0;
    Instant made_at;
    Instant durable_at = Instant::max();
  };
  struct Inode {
    bool is_directory = false;
    Bytes now;
    std::uint64_t reserved = 0;
    Bytes durable;
    std::deque<Change> pending;     // changes that are not durable yet, oldest first
    std::set<std::uint64_t> holes;  // the sectors that were punched; a power loss forgets them

    [[nodiscard]] std::uint64_t taken_bytes() const {
      return reserved - holes.size() * sector_bytes;
    }
  };
  using InodePtr = std::shared_ptr<Inode>;
  using Names = std::map<std::string, InodePtr>;
  struct NameChange {
    std::string add;  // the new name, or empty
    InodePtr inode;
    std::string remove;  // the name that disappears, or empty
    Instant made_at;
    Instant durable_at = Instant::max();
  };

  static void apply(Bytes& content, const Change& change);
  static void apply(Names& names, const NameChange& change);
  void settle(Inode& inode) const;
  void settle(const std::string& directory);
  void settle_all();
  void drop_later(Inode& inode) const;
  void drop_later();
  void lose_power();
  void tear(Inode& inode);
  void change_names(const std::string& path, NameChange change);
  [[nodiscard]] InodePtr find(const std::string& path) const;
  [[nodiscard]] Result<void> claim(Inode& inode, std::uint64_t size);
  [[nodiscard]] std::uint64_t names_of(const InodePtr& inode) const;
  void count_used_bytes();
  [[nodiscard]] Instant sync_end();
  Result<void> sync(Inode& inode);
  void note(std::string_view what, const std::string& path, std::uint64_t offset = 0,
            BytesView bytes = {}) const;
  [[nodiscard]] DiskFaults& faults() const { return world_.faults(node_).disk; }

  SimWorld& world_;
  NodeIndex node_;
  mutable Random random_;
  std::uint64_t observer_;
  std::uint64_t mount_ = 1;  // changes with each crash, which makes all open files invalid
  Names names_;
  Names durable_names_;
  // For each directory, the changes that are not durable yet.
  std::map<std::string, std::deque<NameChange>> pending_names_;
  std::uint64_t used_bytes_ = 0;
  bool is_working_ = false;
  bool keeps_nothing_ = false;
  Duration work_time_{};
};

struct SimFileSystem::Snapshot {
  Names names;
};

}  // namespace coterie::sim
