#pragma once

#include <cstdint>

#include "storage/runs/run_folder.h"

namespace coterie::runs {

struct DamagedFile {
  const RunFile* file = nullptr;
  std::uint64_t run = 0;  // the id of its run
};

/// Replaces a damaged file by copies of its good entries. A copy is closed at `file_bytes`.
///
/// Where entries are missing, older runs may have outdated values for their keys. The file's filter
/// still knows these keys, so the copy gets a marker for each of them. The range is noted as a
/// loss.
///
/// Errors: read_only, io. corrupt if no other node could replace the lost entries (in Space::meta
/// and Space::acceptors), if the filter is lost too, or if an older file is damaged.
[[nodiscard]] Result<void> salvage(RunFolder& folder, const DamagedFile& damaged,
                                   std::uint64_t file_bytes);

}  // namespace coterie::runs
