#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/env/file.h"
#include "base/error.h"
#include "storage/log_writer.h"
#include "storage/store.h"

namespace coterie {

struct LogReaderOptions {
  std::string directory;
  std::uint64_t log_id = 0;
  /// The table holds everything through this position.
  LogPosition table;
};

/// The result of replay_log().
struct LogReplay {
  LogEnd end;
  /// True if appends are lost that had been synced.
  bool is_damaged = false;
  /// The partitions that lost appends. Empty if only hints for other nodes were lost. nullopt if it
  /// is unknown which partitions lost some.
  std::optional<std::vector<std::uint32_t>> damaged;
  std::string what_happened;  // an explanation for people; empty if nothing was damaged
};

using ReplayVisitor = std::function<Result<void>(LogPosition, std::vector<Write>)>;
/// Passes every append that the table lacks to `apply`, in order, until a batch is missing or
/// invalid. Drops an incomplete batch at the end, which was never synced. Syncs what it has read,
/// so that a later loss of power cannot erase it. Errors: unsupported_version, io.
[[nodiscard]] Result<LogReplay> replay_log(FileSystem& files, const LogReaderOptions& options,
                                           const ReplayVisitor& apply);

}  // namespace coterie
