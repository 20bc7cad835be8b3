#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/env/file.h"
#include "base/error.h"
#include "storage/log/log_writer.h"
#include "storage/store.h"

namespace coterie {

struct LogReaderOptions {
  std::string directory;
  std::uint64_t log_id = 0;
  /// The table already contains all writes up to and including this log position.
  LogPosition table;
};

/// The result of replaying a log at startup: where the log ends, and whether writes were lost.
struct LogReplay {
  LogEnd end;
  /// True if some appends were lost even though they had been synced.
  bool is_damaged = false;
  /// The partitions that lost writes, or nullopt if they cannot be determined. Empty if only hints
  /// for other nodes were lost.
  std::optional<std::vector<std::uint32_t>> damaged;
  /// The pages that the disk could not read, and that the replay took for zeros. The files belong
  /// to `end`.
  struct BadPage {
    File* file = nullptr;
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
  };
  std::vector<BadPage> bad_pages;
  // Describes the damage to the log for operators. Empty if nothing was damaged.
  std::string what_happened;
};

using ReplayVisitor = std::function<Result<void>(LogPosition, std::vector<Write>)>;
/// Replays the log: calls `apply` in order for every append that is not in the table yet, and stops
/// at the first missing or invalid batch. Drops an incomplete last batch that was never synced,
/// and corrects one flipped bit in a small last batch.
/// Syncs the replayed data, so that a later power loss cannot erase it. Errors:
/// unsupported_version, io.
[[nodiscard]] Result<LogReplay> replay_log(FileSystem& files, const LogReaderOptions& options,
                                           const ReplayVisitor& apply);

}  // namespace coterie
