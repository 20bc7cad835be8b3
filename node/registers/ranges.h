#pragma once

#include <cstddef>

#include "base/bytes.h"
#include "base/error.h"
#include "base/limits.h"
#include "node/registers/draft.h"

namespace coterie::limits {

/// The work limits of one call on a range: the bytes of the pages that it reads or writes, and the
/// number of pages from which it removes expired records.
inline constexpr std::size_t register_range_bytes = register_work_bytes / 2;
inline constexpr std::size_t register_range_expired_pages = 1024;

}  // namespace coterie::limits

/// The functions on a range of sort keys (docs/internals/linearizable.md, Ranges). Each takes a
/// wire::RangeRead, and returns a wire::RangeReply.
namespace coterie::registers {

/// Reads or counts the living records of a range. It removes the expired records that it passes.
[[nodiscard]] Result<Bytes> run_range(Draft& draft, BytesView arguments);

/// Removes all records of a range, and counts the living ones. If the range has too many expired
/// records for one call, it removes only some of those, and sets `has_more`.
[[nodiscard]] Result<Bytes> run_remove_range(Draft& draft, BytesView arguments);

}  // namespace coterie::registers
