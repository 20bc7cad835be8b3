#include "node/transfer/hinted_handoff/hint_counts.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace coterie::transfer {

Result<void> HintCounts::count_page() {
  struct Found {
    NodeId target;
    PartitionId partition;
    Share share;
  };
  std::vector<Found> found;
  Bytes last;
  std::size_t seen = 0;
  std::size_t bytes = 0;
  bool is_cut = false;
  auto scanned = store_.scan(
      Space::hints, counted_to_, hints_of(kind_).to, [&](BytesView key, BytesView value) {
        is_cut = seen == limits::scan_page_records || bytes >= limits::range_scan_bytes;
        if (is_cut) return false;
        ++seen;
        bytes += value.size();
        last = key;
        if (const auto hint = decode_hint_key(key)) {
          found.push_back({hint->target, hint->partition, share_of_(key, value)});
        }
        return true;
      });
  if (!scanned) return scanned;
  for (const auto& hint : found) add(hint.target, hint.partition, hint.share);
  is_complete_ = !is_cut && seen < limits::scan_page_records;
  counted_to_ = is_complete_ ? Bytes() : std::move(last) + '\0';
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

Result<std::vector<Bytes>> HintCounts::page(NodeId target, BytesView from, std::size_t most) const {
  const auto range = hints_of(kind_, target);
  std::vector<Bytes> out;
  const auto scanned =
      store_.skim(Detail::key, Space::hints, from.empty() ? BytesView(range.from) : from, range.to,
                  [&](BytesView key, BytesView /*value*/) {
                    if (out.size() == most) return false;
                    if (decode_hint_key(key)) out.emplace_back(key);
                    return true;
                  });
  if (!scanned) return std::unexpected(scanned.error());
  return out;
}

}  // namespace coterie::transfer
