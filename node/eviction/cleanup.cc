#include "node/eviction/cleanup.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/limits.h"
#include "node/coordinator/common/visible.h"
#include "node/eviction/limits.h"
#include "node/eviction/stored_keys.h"
#include "node/shard/shard.h"
#include "redis_formats/record_roles.h"
#include "ring/sites.h"
#include "storage/counts/shard_counts.h"
#include "storage/counts/weight.h"

namespace coterie::eviction {
namespace {

bool is_cache(const Epoch& epoch, const Bucket& bucket) {
  // Nodes of older releases lack the function that a cleanup calls. In a merging bucket, this
  // copy may have missed a later expiry time. Purges remove those keys, after comparing all
  // copies.
  return epoch.contents().has_large_changes && !bucket.is_merging() &&
         (bucket.max_bytes != 0 || has_redis_heads(bucket));
}

/// Returns true if too many owners are absent for a read that finds every acknowledged write. In a
/// merging bucket, such a write may be a later expiry, which keeps the whole value alive.
bool may_hide_write(const Epoch& epoch, const Bucket& bucket, PartitionId partition,
                    const std::vector<NodeId>& absent) {
  const auto owners = epoch.readers(partition);
  const auto is_absent = [&absent](NodeId node) { return std::ranges::count(absent, node) != 0; };
  if (!bucket.has_site_quorums()) {
    return std::cmp_greater_equal(std::ranges::count_if(owners, is_absent), bucket.lowest_w());
  }
  return std::ranges::any_of(owners, [&](NodeId owner) {
    int lead = 0;  // the live owners in this owner's site, less the absent ones
    for (const NodeId other : owners) {
      if (!are_apart(epoch, owner, other)) lead += is_absent(other) ? -1 : 1;
    }
    return lead <= 0;
  });
}

bool has_expired_sibling(const Bucket& bucket, BytesView outline, WallTime now) {
  if (bucket.resolver != Resolver::siblings) return false;
  const auto record = decode_checked_record(outline);
  return record && !expired_siblings(*record, now).is_empty();
}

bool can_shrink(const Bucket& bucket, BytesView outline, WallTime now) {
  if (bucket.is_merging()) return false;
  const auto record = decode_checked_record(outline);
  Bytes room;
  return record &&
         coordinator::visible(*record, bucket.resolver, now - limits::expired_before_purge, room)
             .empty();
}

}  // namespace

void Cleanup::set_epoch(const Epoch& epoch, const std::vector<PartitionId>& partitions) {
  walk_.set_partitions(partitions);
  absent_.clear();
  for (const Member& member : epoch.members()) {
    const PeerView* peer = shard_.view().peer(member.id);
    const bool is_alive = peer != nullptr && peer->liveness == wire::Liveness::alive;
    if (!is_alive && !member.is_witness) absent_.push_back(member.id);
  }
  const auto is_watched = [&](const Bucket* bucket) {
    if (bucket == nullptr || bucket->is_staging()) return false;
    if (is_cache(epoch, *bucket)) return true;
    // A purge tidies registers also while an owner is away. In a sloppy merging bucket, a later
    // expiry may lie in a hint, where no read finds it.
    return !absent_.empty() && !bucket->is_linearizable() &&
           !(bucket->is_merging() && bucket->sloppy);
  };
  std::erase_if(buckets_, [&](const auto& each) { return !is_watched(epoch.bucket(each.first)); });
  const Instant now = shard_.clock().now();
  for (const Bucket& bucket : epoch.buckets()) {
    if (!is_watched(&bucket)) continue;
    Watched& watched = buckets_[bucket.id];
    watched.is_cache = is_cache(epoch, bucket);
    watched.is_linearizable = bucket.is_linearizable();
    if (std::exchange(watched.flushes, bucket.flushes) == bucket.flushes) continue;
    if (now > watched.last_flush + limits::cleanup_after_flush) watched.first_flush = now;
    watched.last_flush = now;
  }
}

bool Cleanup::step(bool is_urgent) {
  if (buckets_.empty()) return false;
  const Instant now = shard_.clock().now();
  if (!is_urgent && now < rests_until_) return true;
  now_ms_ = static_cast<std::uint64_t>(shard_.clock().passed().time_since_epoch().count());
  const std::size_t most = is_urgent ? limits::evictions_a_step : limits::cleanup_records_a_step;
  due_most_ = most - std::min(most, in_flight_);
  const std::size_t pages = is_urgent && was_rich_ ? limits::eviction_urgent_pages : 1;
  const std::size_t records = pages * limits::eviction_page_records / (remover_ == nullptr ? 2 : 1);
  const bool walks = pending() < due_most_ && (walk_.is_in_partition() || may_have_work());
  const std::size_t read = walks ? walk_.step(records) : 0;
  const std::size_t worth = std::min(read, pending() * limits::cleanup_records_a_find);
  rests_until_ = now + static_cast<std::int64_t>(read - worth) * limits::cleanup_rest_a_record;
  was_rich_ = pending() >= limits::cleanup_records_a_step;
  in_flight_ += pending();
  for (Remover::Removal& removal : std::exchange(due_, {})) remover_->start(std::move(removal));
  for (const Bytes& key : std::exchange(to_shrink_, {})) shrink(key);
  return read > 0 || walk_.is_in_partition() || (walks && walk_.is_searching()) || in_flight_ > 0;
}

bool Cleanup::may_have_work() const {
  const ShardCounts& counts = *shard_.store().counts();
  // The sums of the shard may be too low during a recount.
  return counts.wants_recount() || std::ranges::any_of(buckets_, [&](const auto& each) {
           const ShardCounts::Sum sum = counts.of_shard(each.first, each.second.flushes);
           return has_expired(sum.living) || sum.leftovers.records + sum.leftovers.heads != 0;
         });
}

bool Cleanup::has_expired(const Weight& weight) const {
  return weight.first_expiry_ms != 0 && weight.first_expiry_ms <= now_ms_;
}

bool Cleanup::awaits_purge(const Weight& weight) const {
  constexpr auto grace_ms = static_cast<std::uint64_t>(limits::expired_before_purge.count());
  return is_blocked_ && has_expired(weight) && now_ms_ - weight.first_expiry_ms > grace_ms;
}

bool Cleanup::is_purge_blocked(PartitionId partition) const {
  const Epoch& epoch = *shard_.view().epoch;
  // With a sloppy bucket, a purge asks every member for its hints.
  return std::ranges::any_of(absent_, [&](NodeId node) {
    return epoch.holds(node, partition) || std::ranges::any_of(epoch.buckets(), &Bucket::sloppy);
  });
}

void Cleanup::shrink(const Bytes& key) {
  shard_.parked().when_at_hand({.key = key}, lifeline_.guard([this, kept = key] {
    --in_flight_;
    // The shard reports the errors of the store, and the scrub finds damaged records.
    (void)shard_.purges().drop_expired_values(kept, shard_.clock().passed());
  }));
}

std::size_t Cleanup::tries_a_step() const {
  return limits::cleanup_pairs_a_step / std::max<std::size_t>(buckets_.size(), 1);
}

bool Cleanup::enter(PartitionId partition) {
  is_blocked_ = is_purge_blocked(partition);
  ShardCounts& counts = *shard_.store().counts();
  bool has_work = false;
  needs_all_records_ = false;
  for (auto& [bucket, watched] : buckets_) {
    const ShardCounts::Sum sum = counts.of(partition, bucket, watched.flushes);
    // A test suite flushes again and again, and mostly writes the same keys in between.
    const Instant calm = std::min<Instant>(watched.last_flush + limits::cleanup_after_flush,
                                           watched.first_flush + limits::cleanup_after_flush_most);
    const bool has_leftovers =
        remover_ != nullptr && sum.leftovers.records + sum.leftovers.heads != 0;
    const bool is_due = has_expired(sum.living) || (has_leftovers && calm <= shard_.clock().now());
    watched.is_visited = watched.is_cache ? is_due : awaits_purge(sum.living);
    if (watched.is_visited && !watched.is_cache) {
      const Epoch& epoch = *shard_.view().epoch;
      const Bucket* known = epoch.bucket(bucket);
      watched.is_visited = known != nullptr && !(known->is_merging() &&
                                                 may_hide_write(epoch, *known, partition, absent_));
    }
    watched.first_expiry_ms = 0;
    if (!watched.is_visited) continue;
    counts.begin_expiry_search(partition, bucket);
    has_work = true;
    // In an eventual bucket, the purge's schedule knows only the last expiry of a record.
    if (has_leftovers || !watched.is_linearizable ||
        watched.vain_visits[partition]++ >= limits::cleanup_vain_visits) {
      needs_all_records_ = true;
      watched.vain_visits.erase(partition);
    }
  }
  return has_work;
}

std::optional<std::vector<KeyRange>> Cleanup::ranges(PartitionId partition) {
  const PartitionTree* tree = shard_.store().tree(partition);
  const std::uint64_t records = tree == nullptr ? 0 : tree->root().records;
  // Read all of a small partition to get its exact first expiry. The schedule rounds times down.
  if (needs_all_records_ || records <= limits::eviction_page_records) return std::nullopt;
  const PurgeSchedule& schedule = shard_.copies().writer().purge_schedule();
  const WallTime now{std::chrono::milliseconds(now_ms_)};
  std::vector<KeyRange> out;
  Bytes from;
  do {
    auto page = schedule.due(partition, from, now);
    std::ranges::move(page.ranges, std::back_inserter(out));
    from = std::move(page.reach);
  } while (!from.empty());
  if (out.size() * Walk::scan_start_records >= records) return std::nullopt;
  if (const WallTime next = schedule.next_due(partition, now); next != WallTime::max()) {
    for (auto& [bucket, watched] : buckets_) {
      watched.first_expiry_ms = static_cast<std::uint64_t>(next.time_since_epoch().count());
    }
  }
  return out;
}

bool Cleanup::visit(PartitionId partition, BytesView key, BytesView record) {
  const wire::Key name = name_in(key);
  const auto found = buckets_.find(name.bucket);
  if (found == buckets_.end() || !found->second.is_visited) return true;
  // The root of a register knows the first expiry in its pages.
  if (is_register(record) && !name.sort_key.empty()) return true;
  Watched& watched = found->second;
  const Weight weight = weigh(redis::record_roles, key, record);
  watched.first_expiry_ms = earlier_expiry(watched.first_expiry_ms, weight.first_expiry_ms);
  const bool is_flushed = watched.is_cache && weight.flushes < watched.flushes;
  if (!is_flushed && !has_expired(weight)) return true;
  watched.vain_visits.erase(partition);
  const Bucket* bucket = shard_.view().epoch->bucket(name.bucket);
  if (bucket == nullptr || (!watched.is_cache && !awaits_purge(weight))) return true;
  const WallTime now = shard_.clock().passed();
  const bool shrinks = awaits_purge(weight) && can_shrink(*bucket, record, now);
  const bool needs_delete = watched.is_cache || bucket->is_merging() ||
                            (!shrinks && has_expired_sibling(*bucket, record, now));
  if (!needs_delete || remover_ == nullptr ||
      !remover_->is_in_reach(name.bucket, name.partition_key)) {
    if (shrinks) to_shrink_.emplace_back(key);
    return pending() < due_most_;
  }
  const bool frees_all = !is_flushed && weight.counts.heads <= 1;
  due_.push_back({.bucket = name.bucket,
                  .stored_key = Bytes(key),
                  .bytes = frees_all ? weight.counts.bytes : 0,
                  .done = [this](const Remover::Removal&, BytesView) { --in_flight_; }});
  return pending() < due_most_;
}

void Cleanup::leave(PartitionId partition, bool is_whole) {
  for (const auto& [bucket, watched] : buckets_) {
    if (!is_whole || !watched.is_visited) continue;
    shard_.store().counts()->end_expiry_search(partition, bucket, watched.first_expiry_ms);
  }
}

}  // namespace coterie::eviction
