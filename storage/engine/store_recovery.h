#pragma once

#include <memory>
#include <string>

#include "base/error.h"
#include "storage/engine/log_store_options.h"
#include "storage/engine/shard_data.h"
#include "storage/log/log_writer.h"

namespace coterie {

/// The result of recover_log(): the log, ready for new writes, and the problems that were found.
struct RecoveredLog {
  std::unique_ptr<LogWriter> writer;
  /// The problems that were found, for the node's log. Empty if there were none.
  std::string note;
  bool has_table_losses = false;
  /// See ValueFiles::open().
  std::optional<ValueFiles::Note> new_format = {};
  std::optional<Store::Opening> opening = {};
};

/// Opens or creates the table's log and prepares it for new writes. Loads the Merkle trees, replays
/// into `data` the writes that the table lacks, and records in the table which partitions are
/// damaged. Stores the keys if they have changed. This call blocks. Errors: those of
/// LogStore::open().
[[nodiscard]] Result<RecoveredLog> recover_log(const LogStoreParts& parts,
                                               const LogStoreOptions& options,
                                               const UnlockedKeys& keys, ShardData& data);

}  // namespace coterie
