#pragma once

#include <algorithm>

#include "base/wire/backup.h"
#include "ring/epoch.h"
#include "ring/transition/resize.h"
#include "storage/records/key.h"

namespace coterie::service {

/// Returns the part of `range` that the scan asks for.
[[nodiscard]] inline KeyRange within(KeyRange range, const wire::BackupScan& scan) {
  range.from = std::max(range.from, Bytes(scan.from));
  if (!scan.to.empty() && (range.to.empty() || scan.to < range.to)) range.to = scan.to;
  if (!range.to.empty()) range.from = std::min(range.from, range.to);
  return range;
}

/// An older program takes a merging bucket for one with siblings, and would copy its elements.
[[nodiscard]] inline Result<void> check_resolvers(const wire::BackupScan& scan,
                                                  const Epoch& epoch) {
  for (const auto& wanted : scan.buckets) {
    const Bucket* bucket = epoch.bucket(wanted.id);
    if (bucket == nullptr || bucket->is_merging() == (wanted.resolver == Resolver::merge)) continue;
    return fail(ErrorCode::refused, "this cluster has merging buckets; use a newer cluster-admin");
  }
  return {};
}

/// Returns the key range that a backup scan covers. Errors: corrupt, unknown_bucket.
[[nodiscard]] inline Result<KeyRange> backup_range(const wire::Scan& scan, const Epoch& epoch) {
  const auto asked = wire::decode_backup_scan(scan.backup);
  if (!asked) return std::unexpected(asked.error());
  if (auto known = check_resolvers(*asked, epoch); !known) return std::unexpected(known.error());
  for (const auto& wanted : asked->buckets) {
    const Bucket* bucket = epoch.bucket(wanted.id);
    if (bucket != nullptr && bucket->holds_files() && bucket->is_linearizable()) {
      // A program that scans the indexes along with their blocks would copy objects without blocks.
      return fail(ErrorCode::refused, "this cluster holds files; use a newer cluster-admin");
    }
    if (bucket != nullptr && !bucket->is_system()) continue;
    return fail(ErrorCode::unknown_bucket, "a bucket was deleted during the backup");
  }
  return within(range_of(scan.partition, epoch.partitions()), *asked);
}

/// Returns the bucket with the highest read quorum for this partition. A backup scan covers all
/// buckets, so it must use that quorum. The epoch must have at least one bucket.
[[nodiscard]] inline const Bucket& bucket_with_highest_r(const Epoch& epoch,
                                                         PartitionId partition) {
  const bool asks_new_owners = epoch.at(partition).stage == Stage::cut_over;
  const transition::Resize resize{.from = epoch.replicas(),
                                  .to = asks_new_owners ? epoch.new_replicas() : epoch.replicas()};
  return *std::ranges::max_element(epoch.buckets(), {}, [resize](const Bucket& bucket) {
    if (bucket.is_system() || bucket.is_staging() || bucket.has_site_quorums())
      return std::uint32_t{0};
    return transition::resized(transition::Quorums{.r = bucket.r, .w = bucket.w}, resize).r;
  });
}

}  // namespace coterie::service
