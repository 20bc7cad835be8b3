#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/error.h"
#include "base/policy.h"
#include "storage/records/record.h"

namespace coterie::coordinator {

/// The result of a get: the merged records of all owners that have answered.
struct MergedRecord {
  Bytes record;              ///< the merged record, encoded; empty if no owner has a record
  std::uint64_t digest = 0;  ///< the digest of `record`

  /// Merges `theirs`, the record of one more owner, into the result. Returns the digest of
  /// `theirs`. Errors: corrupt, unsupported_version, too_large (the merged context has too many
  /// actors).
  [[nodiscard]] Result<std::uint64_t> add(BytesView key, BytesView theirs, Resolver resolver);
  /// Returns the record, which is empty if no owner has sent one. It points into this object.
  [[nodiscard]] Record decoded() const;
};

}  // namespace coterie::coordinator
