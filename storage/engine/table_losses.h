#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "storage/engine/log_store_options.h"
#include "storage/engine/shard_data.h"

namespace coterie {

/// Handles the key ranges that the table has lost with damaged files. A store does this only when
/// it opens, so that the node treats the losses like damage to the log. The table remembers its
/// losses until the results are stored, so a crash only repeats the work.
class TableLosses {
 public:
  /// Takes the table's losses, loads its Merkle trees into `data`, and corrects them. Call this
  /// before the log is replayed. Errors: those of the table.
  [[nodiscard]] static Result<TableLosses> take(Table& table, ShardData& data,
                                                const LogStoreOptions& options);
  /// Stores the corrected trees, and marks the partitions that have lost records as damaged. `run`
  /// is the log's new run. Returns a message for the operator, which is empty without losses.
  [[nodiscard]] Result<std::string> store(Table& table, std::uint64_t run) const;

 private:
  std::vector<StoredLeaf> leaves_;
  std::set<PartitionId> lacking_;
  bool has_lost_hints_ = false;
  bool has_any_ = false;
};

}  // namespace coterie
