#pragma once

#include <algorithm>

#include "base/wire/backup.h"
#include "ring/epoch.h"
#include "storage/key.h"

namespace coterie::service {

/// Returns the keys that the scan of a backup covers. Errors: corrupt, unknown_bucket.
[[nodiscard]] inline Result<KeyRange> backup_range(const wire::Scan& scan, const Epoch& epoch) {
  const auto asked = wire::decode_backup_scan(scan.backup);
  if (!asked) return std::unexpected(asked.error());
  for (const auto& wanted : asked->buckets) {
    const Bucket* bucket = epoch.bucket(wanted.id);
    if (bucket != nullptr && !bucket->is_system()) continue;
    return fail(ErrorCode::unknown_bucket, "a bucket was deleted during the backup");
  }
  KeyRange range = range_of(scan.partition, epoch.partitions());
  range.from = std::max(range.from, Bytes(asked->from));
  if (!asked->to.empty() && (range.to.empty() || asked->to < range.to)) range.to = asked->to;
  if (!range.to.empty()) range.from = std::min(range.from, range.to);
  return range;
}

}  // namespace coterie::service
