#include "node/eviction/search.h"

#include <algorithm>
#include <utility>

#include "node/eviction/limits.h"
#include "node/eviction/stored_keys.h"
#include "node/registers/draft.h"
#include "node/shard/shard.h"
#include "redis_formats/record_roles.h"
#include "storage/counts/shard_counts.h"
#include "storage/counts/weight.h"

namespace coterie::eviction {

Search::Search(Shard& shard, const Bucket& bucket, Recency& recency)
    : shard_(shard),
      bucket_(bucket),
      recency_(recency),
      is_in_doubt_(shard.view().epoch->partitions()),
      walk_(shard, *this) {}

void Search::doubt(PartitionId partition, Instant used) {
  is_in_doubt_[partition.value] = true;
  strangers_used_ = std::max(strangers_used_, used);
}

std::uint64_t Search::count_strangers(PartitionId partition, std::uint64_t keys) {
  if (keys == 0) is_in_doubt_[partition.value] = false;
  if (!is_in_doubt_[partition.value] && !(finds_strangers_ && partition == partition_)) return 0;
  return keys - std::min<std::uint64_t>(keys, recency_.size_of(partition));
}

void Search::step(std::size_t records) {
  while (records > 0 && recency_.found() < limits::eviction_found_keys) {
    const std::size_t read =
        large_key_.empty() ? walk_.step(records) : read_large_register(records);
    if (read == 0) return;
    records -= std::min(records, read);
  }
}

bool Search::enter(PartitionId partition) {
  const auto sum = shard_.store().counts()->of(partition, bucket_.id, bucket_.flushes);
  const bool was_in_doubt = is_in_doubt_[partition.value];
  if (!was_in_doubt && candidates_in(sum.living.counts, bucket_) <= recency_.size_of(partition)) {
    return false;
  }
  is_in_doubt_[partition.value] = false;
  finds_strangers_ = was_in_doubt;
  partition_ = partition;
  return true;
}

bool Search::visit(PartitionId /*partition*/, BytesView key, BytesView record) {
  const wire::Key name = name_in(key);
  if (name.bucket != bucket_.id || (bucket_.is_linearizable() && !name.sort_key.empty())) {
    return true;
  }
  const Weight weight = weigh(redis::record_roles, key, record);
  if (weight.flushes < bucket_.flushes) return true;
  if (candidates_in(weight.counts, bucket_) == 0 && weight.estimates == 0) return true;
  if (!bucket_.is_linearizable()) {
    meet(key);
  } else if (const auto contents = decode_register(key, record); contents && contents->height > 0) {
    large_key_ = key;
    large_from_ = has_redis_heads(bucket_) ? Bytes(1, redis::key_mark) : Bytes();
    return false;
  } else if (contents) {
    for (const RegisterEntry& entry : contents->entries) meet(key, entry);
  }
  return recency_.found() < limits::eviction_found_keys;
}

void Search::leave(PartitionId /*partition*/, bool /*is_whole*/) {
  finds_strangers_ = false;
  large_key_.clear();
}

/// Returns the cost in records. If this copy lacks a page, the rest is left to a later walk.
std::size_t Search::read_large_register(std::size_t records) {
  // Pages that are not in memory block the loop, so only few are read then.
  const std::size_t factor = shard_.store().is_at_hand(Space::records, {}) ? 1 : 8;
  std::size_t cost = 32 * factor;
  const Bytes key = std::exchange(large_key_, {});
  const auto stored = [this](BytesView name) {
    return shard_.store().get(Space::records, name).value_or(std::nullopt).value_or(Bytes());
  };
  const Bytes record = stored(key);
  auto root = decode_register(key, record);
  if (!root) return cost;
  const auto source = [&](const PageName& page) -> Result<Bytes> {
    return stored(page_key(key, page.number));
  };
  // At the time 0 nothing has expired, so the draft changes nothing.
  registers::Draft draft(
      *std::move(root),
      {.roles = redis::record_roles, .now = WallTime(), .key = key, .source = source});
  for (std::size_t at = draft.position(large_from_); at < draft.size(); ++at) {
    const RegisterEntry entry = draft.at(at);
    if (draft.is_stuck() || !may_be_key(bucket_, name_in(key).partition_key, entry.sort_key)) break;
    meet(key, entry);
    cost += factor * cost_in_records(entry.value.size());
    if (cost < records && recency_.found() < limits::eviction_found_keys) continue;
    large_key_ = key;
    large_from_ = Bytes(entry.sort_key) + '\0';
    break;
  }
  return cost;
}

void Search::meet(BytesView stored_key, const RegisterEntry& entry) {
  if (candidates_in(counts_of(redis::record_roles, entry, stored_key), bucket_) != 0 &&
      may_be_key(bucket_, name_in(stored_key).partition_key, entry.sort_key)) {
    meet(Bytes(stored_key).append(entry.sort_key));
  }
}

void Search::meet(BytesView key) {
  if (finds_strangers_) return recency_.add_found(key, partition_);
  if (!recency_.knows(key)) recency_.use(key, partition_, shard_.clock().now());
}

}  // namespace coterie::eviction
