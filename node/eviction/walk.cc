#include "node/eviction/walk.h"

#include <algorithm>
#include <utility>

#include "node/eviction/limits.h"
#include "node/shard/shard.h"
#include "storage/records/key.h"

namespace coterie::eviction {

Walk::Walk(Shard& shard, Visitor& visitor)
    : shard_(shard), visitor_(visitor), walker_({shard.clock(), shard.timers(), shard.store()}) {}

void Walk::set_partitions(const std::vector<PartitionId>& partitions) {
  if (std::ranges::equal(stops_, partitions, {}, &Stop::partition)) return;
  if (partition_ && !std::ranges::binary_search(partitions, *partition_)) leave(false);
  stops_.clear();
  for (const PartitionId partition : partitions) stops_.push_back({.partition = partition});
}

std::size_t Walk::step(std::size_t records) {
  records_left_ = records;
  tries_left_ = visitor_.tries_a_step();
  is_paused_ = false;
  while (records_left_ > 0 && !is_paused_ && !walker_.is_reading_ahead() &&
         (partition_ || enter_next())) {
    if (unread_.empty()) {
      leave(true);
    } else {
      walker_.read_ahead({next_page()}, [this] { read_page(); });
    }
  }
  return records - records_left_;
}

bool Walk::enter_next() {
  const Instant now = shard_.clock().now();
  if (now < next_round_) return false;
  for (; vain_tries_ < stops_.size(); ++vain_tries_) {
    if (tries_left_ == 0) return false;
    --tries_left_;
    Stop& stop = stops_[next_stop_++ % stops_.size()];
    if (now < stop.not_before || !visitor_.enter(stop.partition)) continue;
    stop.not_before = now + limits::eviction_revisit;
    partition_ = stop.partition;
    vain_tries_ = 0;
    auto ranges = visitor_.ranges(stop.partition);
    unread_ = ranges ? *std::move(ranges)
                     : std::vector{range_of(stop.partition, shard_.view().epoch->partitions())};
    std::ranges::reverse(unread_);
    return true;
  }
  vain_tries_ = 0;
  if (visitor_.tries_a_step() < stops_.size()) next_round_ = now + limits::eviction_idle_step;
  return false;
}

Wanted Walk::next_page() const {
  return {.key = unread_.back().from,
          .to = unread_.back().to,
          .records = records_left_ + 1,
          .detail = Detail::outline};
}

void Walk::read_page() {
  if (!partition_) return;
  const auto spend = [this](std::size_t records) {
    records_left_ -= std::min(records_left_, records);
  };
  const auto next = walk_page(shard_.store(), next_page(), [&](BytesView key, BytesView record) {
    spend(cost_in_records(record.size()));
    is_paused_ = !visitor_.visit(*partition_, key, record);
    return is_paused_ || records_left_ == 0 ? Visit::stop_after : Visit::go_on;
  });
  spend(scan_start_records);
  if (!next) return leave(false);
  unread_.back().from = *next;
  if (next->empty()) unread_.pop_back();
  if (unread_.empty()) leave(true);
}

void Walk::leave(bool is_whole) {
  const PartitionId partition = *partition_;
  partition_.reset();
  visitor_.leave(partition, is_whole);
}

}  // namespace coterie::eviction
