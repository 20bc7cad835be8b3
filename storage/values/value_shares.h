#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "storage/table/table.h"
#include "storage/values/value_ledger.h"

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

}  // namespace coterie
