#include "node/eviction/cache.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>

#include "node/eviction/function.h"
#include "node/eviction/limits.h"
#include "node/eviction/stored_keys.h"
#include "node/shard/shard.h"
#include "redis_formats/record_roles.h"
#include "storage/counts/shard_counts.h"
#include "storage/counts/weight.h"

namespace coterie::eviction {
namespace {

/// One step forgets at most this many keys, so that freeing their memory holds nobody up.
constexpr std::size_t forgotten_keys_a_step = 4096;

}  // namespace

Cache::Cache(Shard& shard, Remover& remover, Bucket bucket)
    : shard_(shard),
      remover_(remover),
      bucket_(std::move(bucket)),
      search_(shard, bucket_, recency_) {}

bool Cache::suits(const Bucket& bucket) const {
  return service::evicts(bucket) && bucket.eviction == bucket_.eviction &&
         bucket.flushes == bucket_.flushes && bucket.key_layout == bucket_.key_layout;
}

void Cache::configure(const Bucket& bucket, const std::vector<PartitionId>& partitions,
                      std::size_t memory_bytes) {
  bucket_ = bucket;
  memory_bytes_ = memory_bytes;
  // The keys of a gained partition count as used now. So its hot keys have time to show themselves.
  for (const PartitionId partition : partitions) {
    if (!std::ranges::binary_search(partitions_, partition)) {
      search_.doubt(partition, shard_.clock().now());
    }
  }
  partitions_ = partitions;
  search_.set_partitions(partitions);
}

void Cache::use(BytesView key, PartitionId partition) {
  recency_.use(key, partition, shard_.clock().now());
  shrink(SIZE_MAX);
}

void Cache::shrink(std::size_t keys_most) {
  for (std::size_t left = forgotten_keys_a_step; left > 0; --left) {
    if (recency_.memory_bytes() <= memory_bytes_ && recency_.size() <= keys_most) return;
    const Recency::Dropped dropped = recency_.drop();
    search_.doubt(dropped.partition, dropped.used);
  }
}

bool Cache::dissolve() {
  shrink(0);
  return recency_.size() == 0 && removals_ == 0;
}

Portion Cache::measure() {
  RecordCounts sum;
  strangers_ = 0;
  for (const PartitionId partition : partitions_) {
    const RecordCounts counts =
        shard_.store().counts()->of(partition, bucket_.id, bucket_.flushes).living.counts;
    sum += counts;
    strangers_ += search_.count_strangers(partition, candidates_in(counts, bucket_));
  }
  const std::uint64_t candidates = candidates_in(sum, bucket_);
  // Nobody tells of keys that expire, so they pile up in the order.
  shrink(4 * candidates + forgotten_keys_a_step);
  // A search for a few keys among many is slow. They are found in the background.
  if (strangers_ <= candidates / 8) strangers_ = 0;
  key_bytes_ = static_cast<double>(sum.bytes) /
               static_cast<double>(std::max<std::uint64_t>(keys_in(sum, bucket_), 1));

  Portion portion{.bucket = bucket_.id, .flushes = bucket_.flushes, .bytes = sum.bytes};
  const Instant now = shard_.clock().now();
  const std::uint64_t unknown = std::min<std::uint64_t>(candidates, strangers_ + recency_.found());
  if (const auto used = static_cast<double>(recency_.used()); used > 0 && unknown < candidates) {
    const double living_part = std::min(1.0, static_cast<double>(candidates - unknown) / used);
    portion.slices = recency_.slices(key_bytes_ * living_part, now);
  }
  most_unknown_ = unknown == 0 ? 0 : std::max(most_unknown_, unknown);
  if (unknown > 0) {
    // Assume that the strangers were used at the same rate as the known keys.
    const std::uint64_t newest_ms = age_ms(search_.strangers_used(), now);
    const double earlier_ms = static_cast<double>(newest_ms) * static_cast<double>(most_unknown_) /
                              static_cast<double>(std::max<std::size_t>(recency_.used(), 1024));
    // Those that are gone were the oldest. Otherwise this shard would evict once more for each
    // shard whose report does not show its own evictions yet.
    const double width_ms =
        std::clamp(earlier_ms, 1000.0, static_cast<double>(leaving_age_ms) / 2) *
        static_cast<double>(unknown) / static_cast<double>(most_unknown_);
    portion.slices.push_back(
        {.oldest_ms = newest_ms + static_cast<std::uint64_t>(width_ms),
         .newest_ms = newest_ms,
         .bytes = static_cast<std::uint64_t>(key_bytes_ * static_cast<double>(unknown))});
  }
  if (const std::uint64_t leaving = remover_.load(bucket_.id).bytes; leaving > 0) {
    portion.slices.push_back(
        {.oldest_ms = leaving_age_ms, .newest_ms = leaving_age_ms, .bytes = leaving});
  }
  return portion;
}

void Cache::evict(const Assessment& assessment) {
  const Remover::Load& load = remover_.load(bucket_.id);
  std::uint64_t owed_bytes = assessment.batch_bytes - std::min(assessment.batch_bytes, load.bytes);
  if (assessment.bytes >= bucket_.max_bytes / 10 * 9) {
    const bool is_urgent = owed_bytes > 0 && strangers_ > 0;
    search_.step(limits::eviction_page_records * (is_urgent ? limits::eviction_urgent_pages : 1));
  }
  const std::size_t room =
      limits::evictions_in_flight - std::min(limits::evictions_in_flight, load.keys);
  Removals removals;
  for (std::size_t left = std::min(room, limits::evictions_a_step); left > 0 && owed_bytes > 0;
       --left) {
    const auto victim = take_victim();
    if (!victim) break;
    owed_bytes -= std::min(owed_bytes, choose(*victim, removals));
  }
  for (auto& [stored_key, removal] : removals) remover_.start(std::move(removal));
}

std::optional<Recency::Victim> Cache::take_victim() {
  if (recency_.oldest_use() < search_.strangers_used()) return recency_.take_used();
  if (recency_.found() > 0) return recency_.take_found();
  return strangers_ > 0 ? std::nullopt : recency_.take_used();
}

/// Estimates the size of a key in a stored record. Returns nullopt if it has none to evict.
std::optional<std::uint64_t> Cache::key_bytes_in(BytesView stored_key) const {
  const Store& store = shard_.store();
  const auto usual = static_cast<std::uint64_t>(std::ceil(key_bytes_));
  if (!store.is_at_hand(Space::records, stored_key)) return usual;
  const auto stored = store.read(Space::records, stored_key);
  if (!stored || !stored->value) return std::nullopt;
  const Weight weight = weigh(redis::record_roles, stored_key, *stored->value);
  if (weight.flushes < bucket_.flushes) return std::nullopt;
  if (candidates_in(weight.counts, bucket_) > 0) {
    const std::uint64_t entries =
        shard_.store().counts()->index_share(bucket_.id, weight.counts.bytes);
    return (weight.counts.bytes + entries) /
           std::max<std::uint64_t>(keys_in(weight.counts, bucket_), 1);
  }
  return weight.estimates > 0 ? std::optional(usual) : std::nullopt;
}

/// Adds a victim to the removal for its record. Returns the bytes that this will free.
std::uint64_t Cache::choose(const Recency::Victim& victim, Removals& removals) {
  const wire::Key name = name_in(victim.key);
  const BytesView sort_key = bucket_.is_linearizable() ? name.sort_key : BytesView();
  const Bytes stored_key = victim.key.substr(0, victim.key.size() - sort_key.size());
  auto found = removals.find(stored_key);
  std::optional<std::uint64_t> bytes;
  if (found != removals.end()) {
    bytes = found->second.bytes / found->second.sort_keys.size();
  } else if (std::ranges::binary_search(partitions_, victim.partition)) {
    bytes = key_bytes_in(stored_key);
  }
  if (!bytes) {
    recency_.forget(victim.key);
    return 0;
  }
  if (!remover_.is_in_reach(bucket_.id, name.partition_key)) {
    use(victim.key, victim.partition);
    return 0;
  }
  if (found == removals.end()) {
    ++removals_;
    found = removals.emplace(stored_key, removal_of(stored_key)).first;
  }
  Remover::Removal& removal = found->second;
  removal.sort_keys.emplace_back(sort_key);
  removal.bytes += *bytes;
  if (removal.sort_keys.size() == limits::evictions_a_change ||
      removal.bytes >= limits::register_round_bytes) {
    remover_.start(std::move(removals.extract(found).mapped()));
  }
  return *bytes;
}

Remover::Removal Cache::removal_of(const Bytes& stored_key) {
  const auto is_wanted = [this](const Remover::Removal& removal) {
    return std::ranges::all_of(removal.sort_keys, [&](const Bytes& sort_key) {
      return recency_.is_leaving(removal.stored_key + sort_key);
    });
  };
  return {.bucket = bucket_.id,
          .stored_key = stored_key,
          .is_wanted = is_wanted,
          .done = std::bind_front(&Cache::on_removed, this)};
}

void Cache::on_removed(const Remover::Removal& removal, BytesView fates) {
  --removals_;
  const PartitionId partition = shard_.view().epoch->partition(token_in(removal.stored_key));
  for (std::size_t i = 0; i < removal.sort_keys.size(); ++i) {
    const Bytes key = removal.stored_key + removal.sort_keys[i];
    if (!recency_.is_leaving(key)) continue;
    const bool stays = fates.empty() || fates[i] == std::to_underlying(Fate::written);
    stays ? use(key, partition) : recency_.forget(key);
  }
}

}  // namespace coterie::eviction
