#include "ring/succession.h"

#include <algorithm>
#include <span>
#include <string>

#include "ring/transition/entries.h"

namespace coterie {
namespace {

using transition::smallest_quorums;

std::unexpected<Error> refuse_next(std::string why) {
  return fail(ErrorCode::invalid_argument, "the next epoch: " + std::move(why));
}

Result<void> check_constants(const Epoch& base, const Epoch& next) {
  if (next.number().lineage != base.number().lineage ||
      next.number().number != base.number().number + 1) {
    return refuse_next("its number does not follow");
  }
  const bool is_same_ring = next.cluster() == base.cluster() &&
                            next.hash_seed() == base.hash_seed() &&
                            next.partitions() == base.partitions();
  if (!is_same_ring) {
    return refuse_next("cluster, hash seed and partitions are fixed at birth");
  }
  if (next.replicas() != base.replicas() && next.replicas() != base.new_replicas()) {
    return refuse_next("replicas change only when a resize finishes");
  }
  if (base.contents().has_transactions && !next.contents().has_transactions) {
    return refuse_next("transactions cannot be turned off");
  }
  if (base.contents().has_large_changes && !next.contents().has_large_changes) {
    return refuse_next("large changes cannot be turned off");
  }
  return {};
}

/// Checks that quorums are counted by other sites only through a resize. The checks of partitions
/// and changes make sure that the resize takes its steps.
Result<void> check_sites_stay(const Epoch& base, const Epoch& next) {
  const bool ends = base.is_resizing() && next.changes().empty();
  const bool finishes = ends && base.changes().front().stage == Stage::cut_over;
  if (!std::ranges::equal(next.sites(), finishes ? base.new_sites() : base.sites())) {
    return refuse_next("the sites change only when a resize finishes");
  }
  if (!base.changes().empty() && !ends && !std::ranges::equal(base.new_sites(), next.new_sites())) {
    return refuse_next("the new sites of a change are fixed");
  }
  if (!base.sites().empty() && next.new_sites().empty()) return refuse_next("the sites are gone");
  const bool has_one_site = base.sites().size() <= 1 && base.changes().empty();
  for (const Bucket& now : next.buckets()) {
    const Bucket* had = has_one_site ? nullptr : base.bucket(now.id);
    if (had == nullptr || (had->r_sites == now.r_sites && had->w_sites == now.w_sites)) continue;
    return refuse_next("bucket " + now.name +
                       ": `local` and `each` stay while there are several sites");
  }
  return {};
}

/// Checks that buckets keep their ids and that no id is used twice, because the keys on disk
/// contain the id.
Result<void> check_buckets(const Epoch& base, const Epoch& next) {
  const BucketId deleted = base.contents().highest_deleted_bucket;
  if (next.contents().highest_deleted_bucket < deleted) {
    return refuse_next("a deleted bucket is forgotten");
  }
  for (const Bucket& bucket : base.buckets()) {
    if (next.was_deleted(bucket.id)) continue;
    const Bucket* now = next.bucket(bucket.id);
    if (now == nullptr || (now->name != bucket.name && !bucket.is_staging())) {
      return refuse_next("bucket " + bucket.name + " is gone or renamed");
    }
    // These settings cannot change, because the values already stored were written according to
    // them.
    if (now->sloppy != bucket.sloppy || now->durability != bucket.durability ||
        now->resolver != bucket.resolver || now->revision_base != bucket.revision_base) {
      return refuse_next(
          "bucket " + bucket.name +
          ": only R, W, the default time to live, the compression and the feed can change");
    }
    if (bucket.key_layout != KeyLayout::none && now->key_layout != bucket.key_layout) {
      return refuse_next("bucket " + bucket.name + ": the Redis layout never changes");
    }
    const std::uint64_t steps = now->flush_step - bucket.flush_step;
    const std::uint64_t raised =
        std::max(bucket.flushes + 1, std::uint64_t{next.number().lineage - 1} << 32);
    const bool is_commit = bucket.is_flushing() && steps == 1 && now->flushes == raised;
    if (steps > 1 || (now->flushes != bucket.flushes && !is_commit)) {
      return refuse_next("bucket " + bucket.name + ": a flush is prepared first, then committed");
    }
  }
  const auto highest = base.buckets().empty() ? BucketId{} : base.buckets().back().id;
  for (const Bucket& bucket : next.buckets()) {
    if (bucket.id > std::max(highest, deleted) || base.bucket(bucket.id) != nullptr) continue;
    return refuse_next("bucket " + bucket.name + " has an id that may have been used before");
  }
  return {};
}

/// Checks two rules for the R and W of buckets:
/// - A change of owners relies on the smallest R and the smallest W among all buckets, so these
///   must not decrease while it runs. Only the epoch that finishes a resize may lower them.
/// - Each bucket must remember the lowest R and W that it has had. Its lowest R is reset only when
///   a change that includes every partition finishes.
///
/// Epoch::make checks that read and write quorums overlap.
Result<void> check_quorums(const Epoch& base, const Epoch& next) {
  const auto before = smallest_quorums(base);
  const auto after = smallest_quorums(next);
  const transition::Resize resize{.from = base.replicas(), .to = next.replicas()};
  if (!base.changes().empty() && resize.from == resize.to &&
      (after.r < before.r || after.w < before.w)) {
    return refuse_next("no bucket's R or W may be smaller than all others' while owners change");
  }
  const Change* all = transition::change_of_all(base.contents());
  const bool is_fenced = all != nullptr && all->stage == Stage::cut_over &&
                         next.change(all->handovers.front().partition) == nullptr;
  for (const Bucket& now : next.buckets()) {
    const Bucket* bucket = base.bucket(now.id);
    const Bucket had = bucket == nullptr ? now : transition::resized(*bucket, resize);
    if (all != nullptr && (now.r != had.r || now.w != had.w)) {
      return refuse_next("bucket " + now.name + ": R and W stay while all partitions change");
    }
    const auto lowest_r = is_fenced ? now.r : std::min(had.lowest_r(), now.r);
    const bool is_kept =
        now.lowest_r() == lowest_r && now.lowest_w() == std::min(had.lowest_w(), now.w);
    const bool is_fresh = bucket != nullptr || (now.least_r == 0 && now.least_w == 0);
    if (is_kept && is_fresh) continue;
    return refuse_next("bucket " + now.name + ": the lowest R and W that it has had are others");
  }
  return {};
}

bool is_same(std::span<const NodeId> one, std::span<const NodeId> other) {
  return std::ranges::equal(one, other);
}

/// Returns true if a partition's owners and stage may go from `before` to `after` in a single
/// epoch.
bool is_step(const transition::Configuration& before, const transition::Configuration& after) {
  const bool keeps_old = is_same(before.old_owners, after.old_owners);
  const bool keeps_new = is_same(before.new_owners, after.new_owners);
  switch (before.stage) {
    case Stage::stable:
      return after.stage == Stage::open && keeps_old;
    case Stage::open:
      return (after.stage == Stage::cut_over || after.stage == Stage::aborting) && keeps_old &&
             keeps_new;
    case Stage::cut_over:
      return after.stage == Stage::stable && is_same(before.new_owners, after.old_owners);
    case Stage::aborting:
      return after.stage == Stage::stable && keeps_old;
  }
  return false;
}

Result<void> check_partition(const Epoch& base, const Epoch& next, PartitionId partition) {
  const auto before = base.at(partition);
  const auto after = next.at(partition);
  const auto which = "partition " + std::to_string(partition.value) + ": ";
  const bool is_unchanged = before.stage == after.stage &&
                            is_same(before.old_owners, after.old_owners) &&
                            is_same(before.new_owners, after.new_owners);
  if (!is_unchanged && !is_step(before, after)) {
    return refuse_next(which + "its owners change only by the stages of a change, one at a time");
  }
  if (after.number.value != before.number.value + (is_unchanged ? 0 : 1)) {
    return refuse_next(which +
                       "the configuration number rises by one with each change, and only then");
  }
  return {};
}

const Change* find(std::span<const Change> changes, std::uint64_t id) {
  const auto found = std::ranges::lower_bound(changes, id, {}, &Change::id);
  return found != changes.end() && found->id == id ? &*found : nullptr;
}

/// Checks the properties of a change of owners as a whole. check_partition() checks the stage of
/// each partition.
Result<void> check_change(const Change& change, const Epoch& base, const Epoch& next) {
  const auto which = "change " + std::to_string(change.id) + ": ";
  const Change* before = find(base.changes(), change.id);
  if (before == nullptr) {
    if (change.id != next.number().number || change.stage != Stage::open) {
      return refuse_next(which + "it is opened by the epoch that gives it its id");
    }
    return {};
  }
  if (change.handovers != before->handovers) return refuse_next(which + "its partitions are fixed");
  if (!std::ranges::includes(change.removed, before->removed)) {
    return refuse_next(which + "who was removed stays removed");
  }
  const bool is_abort = change.stage == Stage::aborting;
  if (!is_abort && change.leaving != before->leaving) {
    return refuse_next(which + "who leaves is fixed, unless it is aborted");
  }
  if (before->is_paused && before->stage == Stage::open && change.stage == Stage::cut_over) {
    return refuse_next(which + "it is paused");
  }
  return {};
}

/// Checks that an epoch which finishes a change of owners also removes the members that the change
/// lists as leaving.
Result<void> check_finished(const Change& change, const Epoch& next) {
  if (find(next.changes(), change.id) != nullptr) return {};
  for (const NodeId node : change.leaving) {
    if (next.member(node) == nullptr) continue;
    return refuse_next("change " + std::to_string(change.id) + " ends, and node " + to_hex(node) +
                       ", which leaves by it, is still a member");
  }
  return {};
}

}  // namespace

Result<void> check_succession(const Epoch& base, const Epoch& next) {
  if (auto fine = check_constants(base, next); !fine) return fine;
  for (const auto part : {check_buckets, check_quorums, check_sites_stay}) {
    if (auto fine = part(base, next); !fine) return fine;
  }
  for (const Change& change : next.changes()) {
    if (auto fine = check_change(change, base, next); !fine) return fine;
  }
  for (const Change& change : base.changes()) {
    if (auto fine = check_finished(change, next); !fine) return fine;
  }
  for (std::uint32_t partition = 0; partition < base.partitions(); ++partition) {
    if (auto fine = check_partition(base, next, PartitionId{partition}); !fine) return fine;
  }
  return {};
}

}  // namespace coterie
