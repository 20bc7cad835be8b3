#pragma once

#include <algorithm>
#include <vector>

#include "base/wire/batch.h"
#include "base/wire/feature_bits.h"
#include "base/wire/messages_registers.h"
#include "node/common/ring_view.h"
#include "node/coordinator/reads/scan_range.h"
#include "node/service/parked_frames.h"

namespace coterie::service {

/// Describes the records that this node must read for one page of a scan.
[[nodiscard]] inline std::vector<Wanted> page_wanted(const KeyRange& range,
                                                     const wire::Scan& scan) {
  const KeyRange unread = coordinator::unread_range(range, scan).value_or(range);
  return wanted_by_scan({.from = unread.from,
                         .to = unread.to,
                         .limit_records = scan.limit_records,
                         .descends = scan.descends,
                         .wants_outlines = scan.shape != wire::RangeShape::records,
                         .takes_reach = scan.backup.empty() && !scan.for_feed});
}

/// Any member may come to coordinate a scan, and one of an older release would ignore its shape.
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
