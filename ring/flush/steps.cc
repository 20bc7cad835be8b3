#include "ring/flush/steps.h"

#include <algorithm>
#include <iterator>
#include <vector>

namespace coterie {

FlushState flush_state_of(const Bucket& bucket, NodeId node) {
  FlushState out{.flushes = bucket.flushes, .step = bucket.flush_step};
  for (const MissedFlush& missed : bucket.missed_flushes) {
    out.missed_by_any = std::max(out.missed_by_any, missed.flush);
    if (missed.node == node) out.missed_here = missed.flush;
  }
  return out;
}

bool has_prepared_flush(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, &Bucket::is_flushing);
}

Result<void> prepare_flush(EpochContents& next, std::span<const BucketId> buckets, NodeId flusher) {
  if (has_prepared_flush(next.buckets)) {
    return fail(ErrorCode::refused, "another flush is under way");
  }
  for (Bucket& bucket : next.buckets) {
    if (std::ranges::count(buckets, bucket.id) == 0) continue;
    ++bucket.flush_step;
    bucket.flusher = flusher;
  }
  if (has_prepared_flush(next.buckets)) return {};
  return fail(ErrorCode::unknown_bucket, "the bucket was deleted, or replaced by a restore");
}

void commit_flush(EpochContents& next, std::span<const NodeId> missed) {
  // A former member keeps its entry until a newer one follows, so that the highest number stays.
  const auto is_replaced = [&](const MissedFlush& entry) {
    return std::ranges::count(missed, entry.node) != 0 ||
           !std::ranges::binary_search(next.members, entry.node, {}, &Member::id);
  };
  for (Bucket& bucket : next.buckets) {
    if (!bucket.is_flushing()) continue;
    ++bucket.flush_step;
    // An abandoned lineage may have stamped registers with numbers that this one has not seen.
    bucket.flushes = std::max(bucket.flushes + 1, std::uint64_t{next.number.lineage - 1} << 32);
    bucket.flusher = {};
    if (!missed.empty()) std::erase_if(bucket.missed_flushes, is_replaced);
    for (const NodeId node : missed) bucket.missed_flushes.push_back({node, bucket.flushes});
  }
}

void give_up_flush(EpochContents& next) {
  for (Bucket& bucket : next.buckets) {
    if (bucket.is_flushing()) ++bucket.flush_step;
    bucket.flusher = {};
  }
}

bool are_majorities(const Epoch& epoch, std::span<const NodeId> nodes) {
  std::vector<NodeId> sorted(nodes.begin(), nodes.end());
  std::ranges::sort(sorted);
  const auto is_given = [&sorted](NodeId node) { return std::ranges::binary_search(sorted, node); };
  const auto has_majority = [&is_given](std::span<const NodeId> owners) {
    return owners.empty() || 2 * std::ranges::count_if(owners, is_given) > std::ssize(owners);
  };
  for (PartitionId partition{0}; partition.value < epoch.partitions(); ++partition.value) {
    const transition::Configuration at = epoch.at(partition);
    if (!has_majority(at.old_owners) || !has_majority(at.new_owners)) return false;
  }
  return true;
}

EpochContents without_flushes(EpochContents contents) {
  for (Bucket& bucket : contents.buckets) {
    bucket.flushes = bucket.flush_step = 0;
    bucket.flusher = {};
    bucket.missed_flushes.clear();
    if (bucket.has_feed()) bucket.feed = {.keep = bucket.feed.keep, .since = 1};
  }
  return contents;
}

bool differs_only_by_flushes(const Epoch& earlier, const Epoch& later) {
  if (earlier.number().lineage != later.number().lineage ||
      std::ranges::equal(earlier.buckets(), later.buckets(), {}, &Bucket::flush_step,
                         &Bucket::flush_step)) {
    return false;
  }
  EpochContents same = without_flushes(earlier.contents());
  same.number = later.number();
  return same == without_flushes(later.contents());
}

}  // namespace coterie
