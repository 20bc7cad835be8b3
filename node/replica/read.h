#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie::replica {

/// Checks the local record's checksum and returns its digest, or 0 if there is no record. Errors:
/// corrupt, unsupported_version. After an error, the caller must report the damaged record, give
/// the copy a new actor and answer `unsure`.
[[nodiscard]] Result<std::uint64_t> read_digest(BytesView key, std::optional<BytesView> local);

}  // namespace coterie::replica
