#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/ports/s3/index/index.h"

/// Restores one S3 bucket from a backup. base/wire/file_index.h has the contracts of the steps.
namespace coterie::s3 {

/// Runs a file_restore::Request. Errors: invalid_argument, corrupt; refused if the restore has
/// ended, or if the bucket has objects that it may not replace.
[[nodiscard]] Result<Bytes> serve_restore(Index& index, BytesView arguments);

/// Ends a restore that has been silent for too long. Returns Restoration::run if a restore is still
/// running, and otherwise nullopt.
[[nodiscard]] std::optional<std::uint64_t> tend_restore(Index& index, std::uint64_t silence_ms);
/// Ends a restore, and removes its record, too.
void forget_restore(Index& index);
/// Returns the position behind all open uploads of the restore that has opened this one.
[[nodiscard]] std::size_t behind_restored_uploads(Index& index, BytesView upload);
/// Returns true if a restore has begun to install its objects, and has not ended.
[[nodiscard]] bool is_half_restored(Index& index);

}  // namespace coterie::s3
