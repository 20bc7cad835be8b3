#include "node/transfer/hinted_handoff/hint_counts.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "storage/walker.h"

namespace coterie::transfer {

Wanted HintCounts::uncounted() const {
  return {.space = Space::hints,
          .key = counted_to_,
          .to = hints_of(kind_).to,
          .records = limits::scan_page_records};
}

Result<void> HintCounts::count_page() {
  struct Found {
    NodeId target;
    PartitionId partition;
    Share share;
  };
  std::vector<Found> found;
  const auto next = walk_page(store_, uncounted(), [&](BytesView key, BytesView value) {
    if (const auto hint = decode_hint_key(key)) {
      found.push_back({hint->target, hint->partition, share_of_(key, value)});
    }
    return Visit::go_on;
  });
  if (!next) return std::unexpected(next.error());
  for (const auto& hint : found) add(hint.target, hint.partition, hint.share);
  is_complete_ = next->empty();
  counted_to_ = *next;
  return {};
}

void HintCounts::add(NodeId target, PartitionId partition, const Share& share) {
  for (Tally* tally : {&all_, &targets_[target][partition]}) {
    ++tally->hints;
    tally->bytes += share.bytes;
    tally->oldest = std::min(tally->oldest, share.since);
  }
}

void HintCounts::backdate(NodeId target, PartitionId partition, WallTime since) {
  for (Tally* tally : {&all_, &targets_.at(target).at(partition)}) {
    tally->oldest = std::min(tally->oldest, since);
  }
}

void HintCounts::subtract(NodeId target, PartitionId partition, std::size_t bytes) {
  const auto groups = targets_.find(target);
  check(groups != targets_.end(), "a hint that is erased was counted");
  const auto tally = groups->second.find(partition);
  check(tally != groups->second.end(), "a hint that is erased was counted");
  --all_.hints;
  all_.bytes -= bytes;
  tally->second.bytes -= bytes;
  if (--tally->second.hints > 0) return;
  groups->second.erase(tally);
  if (groups->second.empty()) targets_.erase(groups);
}

HintCounts::Tally HintCounts::of(NodeId target) const {
  Tally out;
  const auto groups = targets_.find(target);
  if (groups == targets_.end()) return out;
  for (const auto& [partition, tally] : groups->second) {
    out.hints += tally.hints;
    out.bytes += tally.bytes;
    out.oldest = std::min(out.oldest, tally.oldest);
  }
  return out;
}

Result<HintCounts::Page> HintCounts::page(NodeId target, BytesView from, std::size_t most) const {
  const auto range = hints_of(kind_, target);
  const Wanted wanted{.space = Space::hints,
                      .key = from.empty() ? range.from : Bytes(from),
                      .to = range.to,
                      .records = most,
                      .bytes = SIZE_MAX,
                      .detail = Detail::key};
  Page out;
  auto next = walk_page(store_, wanted, [&out](BytesView key, BytesView /*value*/) {
    if (decode_hint_key(key)) out.keys.emplace_back(key);
    return Visit::go_on;
  });
  if (!next) return std::unexpected(std::move(next).error());
  out.next = *std::move(next);
  return out;
}

}  // namespace coterie::transfer
