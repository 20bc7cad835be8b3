#include "node/shard/copies/purge_schedule.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "node/replica/purge.h"

namespace coterie {
namespace {

/// Also returns false if the store has too many dead entries to tell.
bool has_no_records(const Store& store) {
  if (store.status().records != 0) return false;
  // That number leaves out the registers that have only promised a ballot.
  bool is_empty = true;
  const auto visit = [&is_empty](BytesView, BytesView) {
    is_empty = false;
    return false;
  };
  Wanted all{.entries = limits::walk_page_entries, .detail = Detail::key};
  const auto unread = store.skim_some(all, visit);
  return unread && unread->empty() && is_empty;
}

}  // namespace

void PurgeSchedule::set_epoch(std::shared_ptr<const Epoch> epoch) {
  epoch_ = std::move(epoch);
  if (!partitions_.empty()) return;
  const int partition_bits = std::countr_zero(epoch_->partitions());
  slice_bits_ = std::min(partition_slice_bits, ring_slice_bits - partition_bits);
  token_shift_ = 64 - partition_bits - slice_bits_;
  partitions_.assign(epoch_->partitions(),
                     {.is_known = has_no_records(store_), .slices = {}, .unread = {}});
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
  const std::uint64_t in_ring = ByteReader(key).u64_sorted() >> token_shift_;
  if (due == replica::purge_at_once) {
    if (on_urgent_) on_urgent_(PartitionId{static_cast<std::uint32_t>(in_ring >> slice_bits_)});
    due = WallTime();
  }
  Partition& own = partitions_[in_ring >> slice_bits_];
  const bool is_ever_due = due != WallTime::max();
  if (!own.is_known || (own.slices.empty() && !is_ever_due)) return;
  own.slices.resize(slice_count());
  Slice& slice = own.slices[in_ring & (slice_count() - 1)];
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
  const std::size_t unread = own.unread.empty() ? slice_count() : slice_of(partition, own.unread);
  const auto is_due = [&](std::size_t at) {
    return !own.is_known || at == unread ||
           std::min(own.slices[at].key_due, own.slices[at].others_due) <= time;
  };
  const PartitionTree* tree = store_.tree(partition);
  const std::uint64_t slice_records = tree == nullptr ? 0 : tree->root().records >> slice_bits_;
  const Bytes first(std::max<BytesView>(start_of(partition, 0), from));
  std::uint64_t records = 0;
  for (std::size_t at = slice_of(partition, first); at < slice_count(); ++at) {
    if (!is_due(at)) continue;
    Bytes start = std::max(start_of(partition, at), first);
    if (records > limits::scan_page_records) {
      out.reach = std::move(start);
      break;
    }
    for (; at < slice_count() && is_due(at); ++at) records += slice_records;
    out.ranges.push_back({.from = std::move(start), .to = start_of(partition, at)});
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
  own.slices.resize(slice_count(), {.others_due = std::exchange(own.is_known, true) ? never : 0});
  // The slices in [first, last) were read from their start to their end.
  std::size_t first = slice_of(partition, read.from);
  if (read.from > start_of(partition, first)) ++first;
  const std::size_t last = read.to.empty() ? slice_count() : slice_of(partition, read.to);
  const bool is_cut = last < slice_count() && read.to > start_of(partition, last);
  if (!own.unread.empty() && read.from <= own.unread && (read.to.empty() || own.unread < read.to)) {
    const bool is_in_same_slice = is_cut && slice_of(partition, own.unread) == last;
    own.unread = is_in_same_slice ? read.to : Bytes();
  }
  if (is_cut && first <= last) {
    // Only one slice can be partly read. The former one must be read again from its start.
    if (!own.unread.empty()) own.slices[slice_of(partition, own.unread)].others_due = 0;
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

std::size_t PurgeSchedule::slice_of(PartitionId partition, BytesView key) const {
  // The first key of a listing comes from another node, and may be shorter than a token.
  Bytes token(key.substr(0, sizeof(std::uint64_t)));
  token.resize(sizeof(std::uint64_t));
  const std::uint64_t in_ring = ByteReader(token).u64_sorted() >> token_shift_;
  return std::min<std::size_t>(in_ring - (std::uint64_t{partition.value} << slice_bits_),
                               slice_count());
}

Bytes PurgeSchedule::start_of(PartitionId partition, std::size_t slice) const {
  const std::uint64_t in_ring = (std::uint64_t{partition.value} << slice_bits_) + slice;
  Bytes out;
  if (in_ring >> slice_bits_ < partitions_.size()) {
    ByteWriter(out).u64_sorted(in_ring << token_shift_);
  }
  return out;
}

}  // namespace coterie
