#include "node/shard/copies/purge_schedule.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "node/replica/purge.h"

namespace coterie {

void PurgeSchedule::begin(std::shared_ptr<const Epoch> epoch, bool is_empty) {
  epoch_ = std::move(epoch);
  ring_ = RingSlices(epoch_->partitions());
  partitions_.assign(epoch_->partitions(), {.is_known = is_empty});
}

void PurgeSchedule::note_write(const Write& write, std::optional<WallTime> due) {
  if (write.space != Space::records || partitions_.empty()) return;
  if (!write.value) return note(write.key, WallTime::max());
  const bool is_same_version =
      write.new_leaf_hash != 0 && write.new_leaf_hash == write.old_leaf_hash;
  if (is_same_version) return;
  ByteReader reader(write.key);
  (void)reader.u64_sorted();
  const Bucket* bucket = epoch_->bucket(BucketId{reader.u32_sorted()});
  if (bucket == nullptr) return note(write.key, WallTime());
  note(write.key, due ? *due : replica::purge_time(*write.value, bucket->resolver));
}

void PurgeSchedule::note(BytesView key, WallTime due) {
  if (partitions_.empty()) return;
  const RingSlices::Place place = ring_.place_of(key);
  if (due == replica::purge_at_once) {
    if (on_urgent_) on_urgent_(place.partition);
    due = WallTime();
  }
  Partition& own = partitions_[place.partition.value];
  const bool is_ever_due = due != WallTime::max();
  if (!own.is_known || (own.slices.empty() && !is_ever_due)) return;
  own.slices.resize(ring_.count());
  Slice& slice = own.slices[place.slice];
  if (const std::uint64_t hash = hash64(key); hash != slice.key_hash) {
    if (!is_ever_due) return;
    slice.others_due = std::min(slice.others_due, slice.key_due);
    slice.key_hash = hash;
  }
  slice.key_due = is_ever_due ? seconds_of(due) : never;
}

PurgeSchedule::Page PurgeSchedule::due(PartitionId partition, BytesView from, WallTime now) const {
  Page out;
  if (partition.value >= partitions_.size()) return out;
  const Partition& own = partitions_[partition.value];
  if (own.is_known && own.slices.empty()) return out;
  const Seconds time = seconds_of(now);
  const std::size_t unread =
      own.unread.empty() ? ring_.count() : ring_.slice_of(partition, own.unread);
  const auto is_due = [&](std::size_t at) {
    return !own.is_known || at == unread ||
           std::min(own.slices[at].key_due, own.slices[at].others_due) <= time;
  };
  const PartitionTree* tree = store_.tree(partition);
  const std::uint64_t slice_records = tree == nullptr ? 0 : tree->root().records / ring_.count();
  const Bytes first(std::max<BytesView>(ring_.start_of(partition, 0), from));
  std::uint64_t records = 0;
  for (std::size_t at = ring_.slice_of(partition, first); at < ring_.count(); ++at) {
    if (!is_due(at)) continue;
    Bytes start = std::max(ring_.start_of(partition, at), first);
    if (records > limits::scan_page_records) {
      out.reach = std::move(start);
      break;
    }
    for (; at < ring_.count() && is_due(at); ++at) records += slice_records;
    out.ranges.push_back({.from = std::move(start), .to = ring_.start_of(partition, at)});
  }
  return out;
}

WallTime PurgeSchedule::next_due(PartitionId partition, WallTime now) const {
  if (partition.value >= partitions_.size()) return WallTime::max();
  const Seconds time = seconds_of(now);
  Seconds next = never;
  for (const Slice& slice : partitions_[partition.value].slices) {
    const Seconds due = std::min(slice.key_due, slice.others_due);
    if (due > time) next = std::min(next, due);
  }
  return next == never ? WallTime::max() : WallTime(std::chrono::seconds(next));
}

void PurgeSchedule::forget(PartitionId partition, const KeyRange& read) {
  Partition& own = partitions_[partition.value];
  own.slices.resize(ring_.count(), {.others_due = std::exchange(own.is_known, true) ? never : 0});
  // The slices in [first, last) were read from their start to their end.
  std::size_t first = ring_.slice_of(partition, read.from);
  if (read.from > ring_.start_of(partition, first)) ++first;
  const std::size_t last = read.to.empty() ? ring_.count() : ring_.slice_of(partition, read.to);
  const bool is_cut = last < ring_.count() && read.to > ring_.start_of(partition, last);
  if (!own.unread.empty() && read.from <= own.unread && (read.to.empty() || own.unread < read.to)) {
    const bool is_in_same_slice = is_cut && ring_.slice_of(partition, own.unread) == last;
    own.unread = is_in_same_slice ? read.to : Bytes();
  }
  if (is_cut && first <= last) {
    // Only one slice can be partly read. The former one must be read again from its start.
    if (!own.unread.empty()) own.slices[ring_.slice_of(partition, own.unread)].others_due = 0;
    own.unread = read.to;
    own.slices[last] = {};
  }
  for (std::size_t at = first; at < last; ++at) own.slices[at] = {};
}

void PurgeSchedule::shrink(PartitionId partition) {
  Partition& own = partitions_[partition.value];
  const auto is_idle = [](const Slice& slice) {
    return slice.key_due == never && slice.others_due == never;
  };
  if (own.unread.empty() && std::ranges::all_of(own.slices, is_idle)) {
    own.slices = std::vector<Slice>();
  }
}

PurgeSchedule::Seconds PurgeSchedule::seconds_of(WallTime time) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
  return static_cast<Seconds>(std::clamp<std::int64_t>(seconds, 0, never - 1));
}

void PurgeSchedule::write(PartitionId partition, ByteWriter& writer) const {
  const Partition& own = partitions_[partition.value];
  writer.u8(own.is_known ? 1 : 0);
  const std::size_t unread =
      own.unread.empty() ? ring_.count() : ring_.slice_of(partition, own.unread);
  for (std::size_t at = 0; at < own.slices.size(); ++at) {
    const Slice& slice = own.slices[at];
    const Seconds due = at == unread ? 0 : std::min(slice.key_due, slice.others_due);
    if (due == never) continue;
    writer.varint(at + 1);
    writer.varint(due);
  }
  writer.varint(0);
}

void PurgeSchedule::read(PartitionId partition, ByteReader& reader) {
  Partition own{.is_known = reader.u8() == 1};
  while (const std::uint64_t place = reader.varint()) {
    if (place > ring_.count()) return;
    own.slices.resize(ring_.count());
    own.slices[place - 1].others_due = static_cast<Seconds>(reader.varint());
  }
  if (reader.ok()) partitions_[partition.value] = std::move(own);
}

}  // namespace coterie
