#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/env/file.h"
#include "base/ids.h"
#include "storage/logged_value.h"
#include "storage/records/key.h"
#include "storage/table/table.h"
#include "storage/values/packer.h"
#include "storage/values/value_ledger.h"
#include "storage/values/value_reference.h"

namespace coterie {

/// Counts the bytes that each partition has in value files. The counts are not stored. So the files
/// of earlier runs are *uncounted* at first, until count_next_file() has looked up their values.
///
/// Only the checkpoint thread uses this class after open(), except where a method says otherwise.
class ValueShares {
 public:
  /// A large value that a commit adds or takes away.
  struct Change {
    Table::Entry entry;
    std::uint64_t file = 0;
    std::uint64_t bytes = 0;
    bool is_death = false;
  };

  explicit ValueShares(std::uint32_t partitions) : by_partition_(partitions) {}

  void open(const value_ledger::Accounts& accounts);
  /// Call this once the commit has succeeded.
  void apply(const Change& change);
  /// Call this when a file is removed.
  void forget(std::uint64_t file);
  /// Returns the number of values that it has looked up, or nullopt if no file is left. A file with
  /// a damaged list stays uncounted.
  [[nodiscard]] std::optional<std::size_t> count_next_file(const Table& table);

  /// Any thread may call these two.
  [[nodiscard]] std::uint64_t bytes_of(PartitionId partition) const {
    return by_partition_[partition.value];
  }
  [[nodiscard]] std::uint64_t uncounted_bytes() const { return uncounted_bytes_; }

 private:
  std::vector<std::atomic<std::uint64_t>> by_partition_;
  std::map<std::uint64_t, std::uint64_t> uncounted_;  // the living bytes of each such file
  std::atomic<std::uint64_t> uncounted_bytes_ = 0;
  std::uint64_t last_tried_ = 0;
};

/// Commits entries to the table, and keeps the large values among them in files.
///
/// A large value usually stays where the log has written it: its segment gets a second name in the
/// folder of value files, and the log does not reuse such a segment. Other large values are copied
/// to the end of a *collecting file*. If the disk has no room for that, they go into the table.
///
/// Only the checkpoint thread uses this class after open(), except where a method says otherwise.
class ValueFiles {
 public:
  struct Options {
    std::string directory;
    std::size_t large_bytes = 0;
    /// A collecting file is closed at this size.
    std::size_t file_bytes = 0;
    std::uint32_t partitions = 1;
  };
  /// An entry of the space `meta`.
  struct Note {
    Bytes key;
    std::optional<Bytes> value;
  };
  /// The values that may stay in their segments of the log.
  using Kept = std::map<ValueName, const LoggedValue*>;
  struct Commit {
    std::span<const Table::Entry> entries = {};
    std::optional<LogPosition> position = {};
    const Kept* kept = nullptr;
    /// True if the values come from memory, so that they cannot be damaged.
    bool is_trusted = false;
    std::vector<Note> notes = {};
  };

  ValueFiles(FileSystem& files, Table& table, Options options, Packer packer);

  /// Reads the accounts, and removes the files that a crash has left without one. `new_format` is
  /// committed with the first value that older builds cannot read. Pass nullopt if the table has it
  /// already.
  [[nodiscard]] Result<void> open(std::optional<Note> new_format);
  /// Returns how many files with living values open() has not found.
  [[nodiscard]] std::size_t missing_files() const { return missing_files_; }
  /// Until this is called, or the table has the new format, large values go into the table. Any
  /// thread may call it.
  void allow() { is_allowed_ = true; }
  [[nodiscard]] bool is_allowed() const { return is_allowed_; }
  /// Returns true if a segment of the log is a value file already.
  [[nodiscard]] bool has_kept(const std::string& segment) const {
    return linked_.contains(segment);
  }
  /// Errors: those of Table::commit().
  [[nodiscard]] Result<void> commit(Commit commit);

  struct Cut {
    KeyRange records;
    /// One call cuts about this many entries, or limits::checkpoint_part_bytes of living records.
    std::size_t entries = 0;
    /// This range is cut in one commit with the last records.
    std::optional<Table::Range> with_last = {};
  };
  /// Cuts the first records of a range out of the table, and counts their large values as dead.
  /// Returns the key at which the rest begins, or an empty key. Errors: those of Table::cut().
  [[nodiscard]] Result<Bytes> cut_some(const Cut& cut);

  /// Sets a file's account. If `account` is nullopt, removes the file and its account. `notes` are
  /// committed with that.
  [[nodiscard]] Result<void> settle(std::uint64_t file,
                                    std::optional<value_ledger::Account> account,
                                    std::vector<Note> notes);
  [[nodiscard]] const value_ledger::Accounts& accounts() const { return accounts_; }
  /// Returns the files whose share of dead bytes has reached `level`.
  [[nodiscard]] const std::set<std::uint64_t>& files_with(value_ledger::Account::Dead level) const {
    return by_level_[std::to_underlying(level)];
  }
  [[nodiscard]] bool is_collecting(std::uint64_t file) const { return collecting_.number == file; }
  /// Returns the offset from which later commits may write to a file.
  [[nodiscard]] std::uint64_t open_from(std::uint64_t file) const {
    return is_collecting(file) ? collecting_.end : UINT64_MAX;
  }
  void stop_collecting(std::uint64_t file) {
    if (is_collecting(file)) collecting_ = {};
  }
  [[nodiscard]] std::string path_of(std::uint64_t file) const;
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] Packer& packer() { return packer_; }

  [[nodiscard]] const ValueShares& shares() const { return shares_; }
  /// See ValueShares::count_next_file().
  [[nodiscard]] std::optional<std::size_t> count_next_file() {
    return shares_.count_next_file(table_);
  }

  /// The sums of all accounts. Any thread may call these.
  [[nodiscard]] std::uint64_t live_bytes() const { return live_bytes_; }
  [[nodiscard]] std::uint64_t dead_bytes() const { return dead_bytes_; }

 private:
  struct Draft;
  struct Collecting {
    std::uint64_t number = 0;
    std::unique_ptr<File> file;
    std::uint64_t end = 0;
  };

  [[nodiscard]] bool is_large(const Table::Entry& entry) const;
  [[nodiscard]] Result<void> count_deaths(Draft& draft) const;
  void count_death(const Table::Entry& entry, BytesView stored, Draft& draft) const;
  [[nodiscard]] Result<void> store(Commit commit, Draft& draft);
  [[nodiscard]] Result<void> place_values(const Commit& commit, Draft& draft);
  [[nodiscard]] std::optional<ValueReference> keep(const LoggedValue& logged);
  [[nodiscard]] Result<ValueReference> copy(BytesView value, Draft& draft);
  [[nodiscard]] Result<void> prepare_directory();
  [[nodiscard]] Result<void> sync(Draft& draft);
  void set_account(std::uint64_t file, std::optional<value_ledger::Account> account);

  FileSystem& files_;
  Table& table_;
  const Options options_;
  Packer packer_;
  ValueShares shares_;
  std::optional<Note> new_format_;
  std::atomic<bool> is_allowed_ = false;
  value_ledger::Accounts accounts_;
  std::array<std::set<std::uint64_t>, value_ledger::Account::levels.size()> by_level_;
  std::atomic<std::uint64_t> live_bytes_ = 0;
  std::atomic<std::uint64_t> dead_bytes_ = 0;
  std::uint64_t next_number_ = 1;
  /// The value files that the segments of this run have become, by the path of the segment.
  std::map<std::string, std::uint64_t> linked_;
  std::map<std::uint64_t, std::string> segment_of_;  // the reverse of linked_
  Collecting collecting_;
  std::size_t missing_files_ = 0;
  Result<void> lasting_;  // an error after which no commit would be safe
  bool has_directory_ = false;
  bool has_unsynced_names_ = false;
};

}  // namespace coterie
