#include "storage/counts/shard_counts.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "storage/counts/weight.h"

namespace coterie {
namespace {

using CountRow = ShardCounts::Row;

constexpr std::uint8_t counts_format = 1;

using RowPlace = std::vector<CountRow>::iterator;

RowPlace find_row(std::vector<CountRow>& rows, BucketId bucket, std::uint64_t flushes) {
  const auto at = std::ranges::partition_point(rows, [&](const CountRow& row) {
    return row.bucket == bucket ? row.sum.flushes < flushes : row.bucket < bucket;
  });
  if (at != rows.end() && at->bucket == bucket && at->sum.flushes == flushes) return at;
  return rows.insert(at, {.bucket = bucket, .sum = {.flushes = flushes}});
}

void add_to(Weight& sum, const Weight& weight) {
  sum.counts += weight.counts;
  sum.locks += weight.locks;
  sum.estimates += weight.estimates;
  sum.hash += weight.hash;
  sum.first_expiry_ms = earlier_expiry(sum.first_expiry_ms, weight.first_expiry_ms);
}

void add_to_row(CountRow& row, const Weight& weight) {
  add_to(row.sum, weight);
  row.fresh_expiry_ms = earlier_expiry(row.fresh_expiry_ms, weight.first_expiry_ms);
}

/// Erases the row if it becomes empty. Returns false if it held less than `weight`.
bool take_from_row(std::vector<CountRow>& rows, RowPlace row, const Weight& weight) {
  bool was_held = true;
  const auto take = [&was_held](std::uint64_t& from, std::uint64_t part) {
    if (part > from) [[unlikely]] {
      was_held = false;
      part = from;
    }
    from -= part;
  };
  Weight& sum = row->sum;
  take(sum.counts.records, weight.counts.records);
  take(sum.counts.expiring_records, weight.counts.expiring_records);
  take(sum.counts.heads, weight.counts.heads);
  take(sum.counts.expiring_heads, weight.counts.expiring_heads);
  take(sum.counts.bytes, weight.counts.bytes);
  take(sum.locks, weight.locks);
  take(sum.estimates, weight.estimates);
  sum.hash -= weight.hash;
  if (sum.counts.expiring_records == 0 && sum.estimates == 0) sum.first_expiry_ms = 0;
  if (sum.is_empty()) rows.erase(row);
  return was_held;
}

void add_weight(std::vector<CountRow>& rows, BucketId bucket, const Weight& weight) {
  if (!weight.is_empty()) add_to_row(*find_row(rows, bucket, weight.flushes), weight);
}

/// Returns false if the rows held less than `weight`.
bool remove_weight(std::vector<CountRow>& rows, BucketId bucket, const Weight& weight) {
  return weight.is_empty() || take_from_row(rows, find_row(rows, bucket, weight.flushes), weight);
}

/// Returns false if the rows held less than `before`.
bool replace_weight(std::vector<CountRow>& rows, BucketId bucket, const Weight& before,
                    const Weight& after) {
  if (after.is_empty()) return remove_weight(rows, bucket, before);
  // In this order, the only record of a row does not erase the row and make it again.
  auto row = find_row(rows, bucket, after.flushes);
  add_to_row(*row, after);
  if (before.is_empty()) return true;
  if (before.flushes != after.flushes) row = find_row(rows, bucket, before.flushes);
  return take_from_row(rows, row, before);
}

ShardCounts::Sum sum_of(std::span<const CountRow> rows, BucketId bucket, std::uint64_t flushes) {
  ShardCounts::Sum out;
  for (const CountRow& row : std::ranges::equal_range(rows, bucket, {}, &CountRow::bucket)) {
    if (row.sum.flushes >= flushes) {
      add_to(out.living, row.sum);
    } else {
      out.leftovers += row.sum.counts;
      out.living.locks += row.sum.locks;
    }
  }
  return out;
}

BucketId bucket_in_key(BytesView key) {
  ByteReader reader(key);
  (void)reader.u64_sorted();
  return BucketId{reader.u32_sorted()};
}

}  // namespace

bool ShardCounts::may_have_values(PartitionId partition, BucketId bucket) const {
  return !is_counted(partition) ||
         std::ranges::binary_search(rows(partition), bucket, {}, &Row::bucket);
}

ShardCounts::Sum ShardCounts::of(PartitionId partition, BucketId bucket,
                                 std::uint64_t flushes) const {
  return with_indexes(bucket, sum_of(rows(partition), bucket, flushes));
}

RecordCounts ShardCounts::total(BucketId bucket, std::uint64_t flushes) const {
  return of_shard(bucket, flushes).living.counts;
}

ShardCounts::Sum ShardCounts::of_shard(BucketId bucket, std::uint64_t flushes) const {
  return with_indexes(bucket, sum_of(totals_, bucket, flushes));
}

ShardCounts::Sum ShardCounts::with_indexes(BucketId bucket, Sum sum) const {
  sum.living.counts.bytes += index_share(bucket, sum.living.counts.bytes);
  return sum;
}

std::uint64_t ShardCounts::index_share(BucketId bucket, std::uint64_t record_bytes) const {
  const std::uint64_t index_bytes = index_bytes_ ? index_bytes_(bucket) : 0;
  const std::uint64_t all = index_bytes == 0 ? 0 : sum_of(totals_, bucket, 0).living.counts.bytes;
  if (all == 0) return 0;
  const double share = static_cast<double>(record_bytes) / static_cast<double>(all);
  return static_cast<std::uint64_t>(share * static_cast<double>(index_bytes));
}

std::span<const ShardCounts::Row> ShardCounts::rows(PartitionId partition) const {
  return partitions_[partition.value].rows;
}

void ShardCounts::begin_expiry_search(PartitionId partition, BucketId bucket) {
  for (Row& row : partitions_[partition.value].rows) {
    if (row.bucket == bucket) row.fresh_expiry_ms = 0;
  }
}

void ShardCounts::end_expiry_search(PartitionId partition, BucketId bucket,
                                    std::uint64_t first_expiry_ms) {
  for (Row& row : partitions_[partition.value].rows) {
    if (row.bucket != bucket || row.sum.first_expiry_ms == 0) continue;
    row.sum.first_expiry_ms = earlier_expiry(first_expiry_ms, row.fresh_expiry_ms);
    partitions_[partition.value].is_changed = true;
  }
}

void ShardCounts::change(BytesView key, const Weight& before, const Weight& after) {
  const PartitionId partition = partition_of_key(key, partitions_.size());
  const BucketId bucket = bucket_in_key(key);
  Partition& own = partitions_[partition.value];
  own.is_changed = true;
  const auto apply = [&](Rows& rows) { return replace_weight(rows, bucket, before, after); };
  apply(totals_);
  bool is_right = apply(own.rows) || !is_counted(partition);
  if (recount_ && recount_->partition == partition && key < recount_->unread.from) {
    is_right = apply(recount_->rows);
  }
  if (!is_right) distrust(partition);
}

void ShardCounts::distrust(PartitionId partition) {
  uncounted_.insert(partition);
  partitions_[partition.value].is_changed = true;
  if (recount_ && recount_->partition == partition) recount_.reset();
}

std::optional<KeyRange> ShardCounts::unread() {
  if (uncounted_.empty()) return std::nullopt;
  if (!recount_) {
    const auto next = uncounted_.upper_bound(last_recounted_);
    last_recounted_ = next == uncounted_.end() ? *uncounted_.begin() : *next;
    const auto partitions = static_cast<std::uint32_t>(partitions_.size());
    recount_ = {.partition = last_recounted_, .unread = range_of(last_recounted_, partitions)};
  }
  return recount_->unread;
}

void ShardCounts::recount(BytesView key, const Weight& weight) {
  if (!recount_) return;
  add_weight(recount_->rows, bucket_in_key(key), weight);
  recount_->unread.from.assign(key).push_back('\0');
}

void ShardCounts::end_recount_page(BytesView next) {
  if (!recount_) return;
  if (next.empty()) return set_counted(recount_->partition, std::move(recount_->rows));
  recount_->unread.from = next;
}

void ShardCounts::drop(PartitionId partition) {
  set_counted(partition, {});
}

void ShardCounts::set_counted(PartitionId partition, Rows rows) {
  replace_rows(partition, std::move(rows));
  partitions_[partition.value].is_changed = true;
  if (recount_ && recount_->partition == partition) recount_.reset();
  if (uncounted_.erase(partition) == 0 || !uncounted_.empty()) return;
  // Erasing a record that was not counted yet has left the totals too low.
  totals_.clear();
  for (const Partition& each : partitions_) {
    for (const Row& row : each.rows) add_weight(totals_, row.bucket, row.sum);
  }
}

void ShardCounts::replace_rows(PartitionId partition, Rows rows) {
  Rows& own = partitions_[partition.value].rows;
  for (const Row& row : rows) add_weight(totals_, row.bucket, row.sum);
  for (const Row& row : own) remove_weight(totals_, row.bucket, row.sum);
  own = std::move(rows);
}

Bytes ShardCounts::meta_key(PartitionId partition) {
  Bytes key(meta_prefix);
  ByteWriter(key).u32_sorted(partition.value);
  return key;
}

std::vector<PartitionId> ShardCounts::take_changed() {
  std::vector<PartitionId> out;
  for (std::uint32_t i = 0; i < partitions_.size(); ++i) {
    if (std::exchange(partitions_[i].is_changed, false)) out.push_back(PartitionId{i});
  }
  return out;
}

std::optional<Bytes> ShardCounts::encode(PartitionId partition, const TreeCell& root) const {
  if (!is_counted(partition) || root.records == 0) return std::nullopt;
  Bytes out;
  ByteWriter writer(out);
  writer.u8(counts_format);
  writer.u64(root.hash);
  writer.varint(rows(partition).size());
  for (const Row& row : rows(partition)) {
    const Weight& sum = row.sum;
    writer.u32(row.bucket.value);
    for (const std::uint64_t number :
         {sum.counts.records, sum.counts.expiring_records, sum.counts.heads,
          sum.counts.expiring_heads, sum.counts.bytes, sum.locks, sum.estimates}) {
      writer.varint(number);
    }
    writer.u64(sum.hash);
    writer.varint(sum.first_expiry_ms);
    writer.varint(sum.flushes + 1);
  }
  writer.u64(hash64(out));
  return out;
}

void ShardCounts::restore(PartitionId partition, const TreeCell& root,
                          std::optional<BytesView> stored) {
  if (root.records == 0) return;
  const BytesView bytes = stored.value_or("");
  ByteReader reader(bytes);
  const bool is_known = reader.u8() == counts_format;
  const bool is_current = reader.u64() == root.hash;
  Rows read;
  for (std::uint64_t left = reader.varint(); is_known && reader.ok() && left > 0; --left) {
    const BucketId bucket{reader.u32()};
    add_weight(read, bucket,
               {.counts = {.records = reader.varint(),
                           .expiring_records = reader.varint(),
                           .heads = reader.varint(),
                           .expiring_heads = reader.varint(),
                           .bytes = reader.varint()},
                .locks = reader.varint(),
                .estimates = reader.varint(),
                .hash = reader.u64(),
                .first_expiry_ms = reader.varint(),
                .flushes = reader.varint() - 1});
  }
  const std::uint64_t checksum = hash64(bytes.substr(0, bytes.size() - reader.left()));
  const bool is_whole = is_known && reader.u64() == checksum && reader.finished();
  // Outdated counts are a better estimate than none.
  if (is_whole) replace_rows(partition, std::move(read));
  if (!is_whole || !is_current) distrust(partition);
}

}  // namespace coterie
