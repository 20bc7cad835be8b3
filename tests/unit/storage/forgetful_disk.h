#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/env/file.h"
#include "base/random.h"

namespace coterie {

/// A file system in memory that can lose data which was not synced. After a power loss it still has
/// all synced data, and some of the sectors that were written later. A new directory is durable at
/// once. The names of its files are durable after a sync of the directory. The test decides which
/// operations fail.
class ForgetfulDisk final : public FileSystem {
 public:
  static constexpr std::size_t sector_bytes = 512;

  /// Simulates a power loss. Each sector or name that was not synced survives with the probability
  /// `kept`.
  void lose_power(Random& random, double kept);

  void set_capacity(std::uint64_t bytes) { capacity_ = bytes; }
  /// If set, every write fails after the first half of its bytes, even where space was reserved.
  /// No hole can be punched either.
  void set_reserves_nothing(bool is_full) { reserves_nothing_ = is_full; }
  /// If set, the disk has neither hard links nor holes.
  void set_simple(bool is_simple) { is_simple_ = is_simple; }
  void set_sync_fails(bool fails) { sync_fails_ = fails; }
  void set_write_fails(bool fails) { write_fails_ = fails; }
  /// Makes all reads fail that touch these bytes of a file. This replaces the file's earlier range.
  void set_unreadable(const std::string& path, std::uint64_t from, std::uint64_t size) {
    names_.at(path)->unreadable = {from, from + size};
  }
  void set_on_write(std::function<void()> on_write) { on_write_ = std::move(on_write); }

  /// Returns the space of the files whose paths begin with `prefix`.
  [[nodiscard]] std::uint64_t used_bytes(const std::string& prefix) const;
  [[nodiscard]] std::uint64_t written_bytes() const { return written_bytes_; }

  /// These return and replace the content of all files. Tests use them to cut, damage or compare
  /// files. Content that a test sets counts as synced.
  [[nodiscard]] std::map<std::string, Bytes> contents() const;
  void set_contents(const std::map<std::string, Bytes>& contents);

  [[nodiscard]] Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override;
  [[nodiscard]] Result<void> make_directory(const std::string& path) override;
  [[nodiscard]] Result<std::vector<std::string>> list(const std::string& directory) const override;
  [[nodiscard]] Result<void> remove(const std::string& path) override;
  [[nodiscard]] Result<void> rename(const std::string& from, const std::string& to) override;
  [[nodiscard]] Result<void> link(const std::string& from, const std::string& to) override;
  [[nodiscard]] Result<void> sync_directory(const std::string& path) override;
  [[nodiscard]] Result<std::uint64_t> free_bytes() const override;

 private:
  struct Inode {
    Bytes current;
    Bytes durable;
    std::set<std::size_t> dirty;       // sectors that were written since the last sync
    std::set<std::size_t> holes = {};  // sectors that take no space
    std::pair<std::uint64_t, std::uint64_t> unreadable = {};
  };
  class OpenFile;
  using Names = std::map<std::string, std::shared_ptr<Inode>>;

  [[nodiscard]] Result<void> resize(Inode& inode, std::size_t size);

  Names names_;
  Names durable_names_;
  std::set<std::string> directories_;
  std::uint64_t capacity_ = UINT64_MAX;
  bool reserves_nothing_ = false;
  std::uint64_t written_bytes_ = 0;
  bool is_simple_ = false;
  bool sync_fails_ = false;
  bool write_fails_ = false;
  std::function<void()> on_write_;
};

}  // namespace coterie
