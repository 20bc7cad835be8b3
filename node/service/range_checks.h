#pragma once

#include <algorithm>
#include <cstdint>

#include "base/wire/backup.h"
#include "base/wire/batch.h"
#include "base/wire/feature_bits.h"
#include "base/wire/messages_registers.h"
#include "node/common/ring_view.h"
#include "node/service/request.h"
#include "ring/epoch.h"
#include "ring/transition/resize.h"
#include "storage/records/key.h"

namespace coterie::service {

/// Returns the coordinator's request to its own copy. `unread` must outlive the result.
[[nodiscard]] inline wire::ReplicaScan own_page_of(const wire::Scan& scan, const KeyRange& unread,
                                                   WallTime now) {
  const bool is_for_client = scan.backup.empty() && !scan.for_feed;
  return {.scope = {.partition = scan.partition},
          .from = unread.from,
          .to = unread.to,
          .limit_records = scan.limit_records,
          .bucket = scan.bucket,
          .descends = scan.descends,
          .dead_at_ms = is_for_client ? ms_since_1970(now) : 0,
          .wants_outlines = scan.shape != wire::RangeShape::records && scan.session.empty(),
          .takes_reach = is_for_client,
          .hashes_dead = scan.for_removal || (!scan.session.empty() && !scan.descends)};
}

/// Fails if a member lacks wire::ranges_feature. Any member may become the coordinator of a scan,
/// and an older release would ignore the scan's direction and shape.
[[nodiscard]] inline Result<void> check_shapes_known(const RingView& view, NodeId self) {
  const auto is_old = [&](const PeerView& peer) {
    return peer.node != self && peer.meta.shards != 0 &&
           (peer.meta.features & wire::ranges_feature) == 0 &&
           view.epoch->member(peer.node) != nullptr;
  };
  const auto old = std::ranges::find_if(view.peers, is_old);
  if (old == view.peers.end()) return {};
  return fail(
      ErrorCode::refused,
      "descending ranges, keys, counts and range deletes need a newer version on all nodes; "
      "the node " +
          short_name(old->node) + " still runs " + old->meta.build);
}

/// Returns true if only nodes with wire::ranges_feature can run the call.
[[nodiscard]] inline bool needs_new_ranges(const wire::Apply& apply) {
  if (apply.function != "range") return apply.function == wire::remove_range_function;
  const auto range = wire::decode_range(apply.arguments);
  return range && range->has_options();
}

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
    return fail(ErrorCode::unknown_bucket, "a bucket was deleted or emptied during the backup");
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
