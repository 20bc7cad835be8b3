#pragma once

#include <algorithm>
#include <cstdint>

#include "base/wire/batch.h"
#include "base/wire/feature_bits.h"
#include "base/wire/messages_registers.h"
#include "node/common/ring_view.h"
#include "storage/records/key.h"

namespace coterie::service {

/// Returns the coordinator's request to its own copy. `unread` must outlive the result.
[[nodiscard]] inline wire::ReplicaScan own_page_of(const wire::Scan& scan, const KeyRange& unread,
                                                   WallTime now) {
  const bool is_for_client = scan.backup.empty() && !scan.for_feed;
  const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
  return {.scope = {.partition = scan.partition},
          .from = unread.from,
          .to = unread.to,
          .limit_records = scan.limit_records,
          .bucket = scan.bucket,
          .descends = scan.descends,
          .dead_at_ms = is_for_client ? now_ms : 0,
          .wants_outlines = scan.shape != wire::RangeShape::records && scan.session.empty(),
          .takes_reach = is_for_client};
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

}  // namespace coterie::service
