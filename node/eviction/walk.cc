#include "node/eviction/walk.h"

#include <algorithm>
#include <utility>

#include "node/eviction/limits.h"
#include "node/shard/shard.h"
#include "storage/records/key.h"

namespace coterie::eviction {

void Walk::set_partitions(const std::vector<PartitionId>& partitions) {
  if (std::ranges::equal(stops_, partitions, {}, &Stop::partition)) return;
  if (partition_ && !std::ranges::binary_search(partitions, *partition_)) leave(false);
  stops_.clear();
  for (const PartitionId partition : partitions) stops_.push_back({.partition = partition});
}

std::size_t Walk::step(std::size_t records) {
  records_left_ = records;
  is_paused_ = false;
  while (records_left_ > 0 && !is_paused_ && !is_fetching_ && (partition_ || enter_next())) {
    if (unread_.empty()) {
      leave(true);
      continue;
    }
    is_fetching_ = true;
    shard_.parked().when_at_hand({.key = unread_.back().from,
                                  .to = unread_.back().to,
                                  .records = records_left_ + 1,
                                  .bytes = limits::range_scan_bytes,
                                  .detail = Detail::outline},
                                 lifeline_.guard([this] {
                                   is_fetching_ = false;
                                   if (partition_) read_page();
                                 }));
  }
  return records - records_left_;
}

bool Walk::enter_next() {
  const Instant now = shard_.clock().now();
  for (std::size_t tries = 0; tries < stops_.size(); ++tries) {
    Stop& stop = stops_[next_stop_++ % stops_.size()];
    if (now < stop.not_before || !visitor_.enter(stop.partition)) continue;
    stop.not_before = now + limits::eviction_revisit;
    partition_ = stop.partition;
    auto ranges = visitor_.ranges(stop.partition);
    unread_ = ranges ? *std::move(ranges)
                     : std::vector{range_of(stop.partition, shard_.view().epoch->partitions())};
    std::ranges::reverse(unread_);
    return true;
  }
  return false;
}

void Walk::read_page() {
  KeyRange& range = unread_.back();
  const auto spend = [this](std::size_t records) {
    records_left_ -= std::min(records_left_, records);
  };
  Bytes next;
  const auto visit = [&](BytesView key, BytesView record) {
    spend(cost_in_records(record.size()));
    is_paused_ = !visitor_.visit(*partition_, key, record);
    if (is_paused_ || records_left_ == 0) next = Bytes(key) + '\0';
    return next.empty();
  };
  const auto read =
      shard_.store().skim(Detail::outline, Space::records, range.from, range.to, visit);
  spend(scan_start_records);
  range.from = std::move(next);
  if (range.from.empty()) unread_.pop_back();
  if (!read || unread_.empty()) leave(read.has_value());
}

void Walk::leave(bool is_whole) {
  const PartitionId partition = *partition_;
  partition_.reset();
  visitor_.leave(partition, is_whole);
}

}  // namespace coterie::eviction
