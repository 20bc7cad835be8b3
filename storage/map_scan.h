#pragma once

#include "base/bytes.h"
#include "storage/key_order.h"

namespace coterie {

/// Visits the keys and values of a std::map in [from, to) until `visit` returns false. An empty
/// `to` means no upper bound.
template <class Map, class Visit>
void scan_map(const Map& map, ScanOrder order, BytesView from, BytesView to, const Visit& visit) {
  if (order == ScanOrder::ascending) {
    for (auto at = map.lower_bound(from); at != map.end(); ++at) {
      if ((!to.empty() && at->first >= to) || !visit(at->first, at->second)) return;
    }
    return;
  }
  for (auto at = to.empty() ? map.end() : map.lower_bound(to); at != map.begin();) {
    --at;
    if (at->first < from || !visit(at->first, at->second)) return;
  }
}

}  // namespace coterie
