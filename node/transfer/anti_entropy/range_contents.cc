#include "node/transfer/anti_entropy/range_contents.h"

#include <utility>

#include "storage/records/record.h"
#include "storage/walker.h"

namespace coterie::transfer {

Wanted wanted_for_range(BytesView from, BytesView to, const RangeBounds& bounds) {
  return {.key = Bytes(from),
          .to = Bytes(to),
          .records = bounds.records + 1,
          .bytes = bounds.bytes,
          .entries = limits::range_scan_entries,
          .detail = Detail::outline};
}

Result<RangeContents> read_range(const Store& store, const KeyRange& range,
                                 const RangeBounds& bounds) {
  RangeContents out;
  std::size_t records = 0;
  std::size_t bytes = 0;
  Wanted page = wanted_for_range(range.from, range.to, bounds);
  auto unread = store.skim_some(page, [&](BytesView key, BytesView value) {
    if (records > 0 && (records >= bounds.records || bytes + value.size() > bounds.bytes)) {
      out.covered_to = key;
      return false;
    }
    records += 1;
    bytes += value.size();
    if (const auto digest = peek_digest(key, value)) {
      // This register holds only a promised ballot and no contents. Promises differ from owner
      // to owner, so they are not compared.
      if (*digest == 0) return true;
      out.entries.push_back(
          {.key = Bytes(key), .digest = *digest, .leaf_hash = leaf_hash(key, *digest)});
    } else {
      out.damaged.emplace_back(key);
    }
    return true;
  });
  if (!unread) return std::unexpected(std::move(unread).error());
  if (!unread->empty()) out.covered_to = *std::move(unread);
  return out;
}

}  // namespace coterie::transfer
