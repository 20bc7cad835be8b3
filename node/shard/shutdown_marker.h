#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/env/file.h"
#include "base/error.h"

namespace coterie {

/// A small file that a shard keeps beside its data. It tells the next run of the process whether a
/// power loss may have destroyed unsynced writes. That is possible if the last run did not call
/// end_run() and the machine has rebooted since. docs/reference/storage-formats.md describes the
/// format. The functions below keep the file in the root of their argument `files`.
struct ShutdownMarker {
  /// The machine's boot_id() when the run began. Empty if it is unknown.
  Bytes boot;
  bool has_ended = false;  ///< whether the run has ended with all its writes synced
  /// The random id of the last power loss that may have destroyed writes, or 0 if there was none.
  std::uint64_t doubt = 0;

  bool operator==(const ShutdownMarker&) const = default;
};

struct RunBegin {
  std::string boot;
  /// True if the shard holds data. A shard that has data but no ShutdownMarker cannot tell how its
  /// last run ended.
  bool has_data = false;
  /// A nonzero random number. If begin_run() suspects a power loss, it uses this number as the id
  /// of that power loss.
  std::uint64_t fresh_doubt = 0;
};

/// Durably records the start of a run. Call this before the run writes anything else. Returns the
/// id of the last power loss that may have destroyed writes, or 0 if there was none. Errors:
/// unsupported_version, io.
[[nodiscard]] Result<std::uint64_t> begin_run(FileSystem& files, const std::string& path,
                                              const RunBegin& begin);
/// Durably records that the run has ended. Call this only after all of the run's writes are synced.
/// Returns any error from `files`.
[[nodiscard]] Result<void> end_run(FileSystem& files, const std::string& path);

[[nodiscard]] Bytes encode_shutdown_marker(const ShutdownMarker& note);
/// Parses the contents of the file that stores a ShutdownMarker. Errors: corrupt,
/// unsupported_version.
[[nodiscard]] Result<ShutdownMarker> decode_shutdown_marker(BytesView bytes);

}  // namespace coterie
