#include "ring/transition/entries.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/planted.h"
#include "ring/bucket_kinds.h"

namespace coterie::transition {
namespace {

Result<Change*> find(EpochContents& next, std::uint64_t id) {
  const auto found = std::ranges::find(next.changes, id, &Change::id);
  if (found == next.changes.end()) {
    return fail(ErrorCode::not_found, "no change " + std::to_string(id) + " is under way");
  }
  return &*found;
}

Stage stage_after(Step step) {
  switch (step) {
    case Step::cut_over:
      return Stage::cut_over;
    case Step::abort:
      return Stage::aborting;
    case Step::finish:
    case Step::end_abort:
      return Stage::stable;
  }
  return Stage::stable;
}

void move_to(EpochContents& next, const Handover& handover, Step step) {
  const auto partition = handover.partition.value;
  next.stages[partition] = stage_after(step);
  next.configurations[partition].value += 1;
  if (step != Step::finish) return;
  std::ranges::copy(
      handover.new_owners,
      next.owners.begin() + static_cast<std::ptrdiff_t>(std::size_t{partition} * next.replicas));
}

/// Sets `next.replicas` and each bucket's R and W to their values after the change. If the number
/// of copies changes, the caller must then set the owners of all partitions again.
void adopt_replicas(EpochContents& next) {
  const Resize resize{.from = next.replicas, .to = next.new_replicas()};
  for (Bucket& bucket : next.buckets) bucket = resized(bucket, resize);
  next.replicas = resize.to;
  if (!next.new_sites.empty()) next.sites = next.new_sites;
  next.owners.resize(std::size_t{next.partitions} * resize.to);
}

bool takes_part(const EpochContents& contents, const Change& change, NodeId node) {
  // The change waits for a leaving node even if that node owns nothing, because it must still hand
  // over its hints.
  if (std::ranges::binary_search(change.leaving, node)) return true;
  return std::ranges::any_of(change.handovers, [&](const Handover& handover) {
    const auto owners =
        std::span(contents.owners)
            .subspan(std::size_t{handover.partition.value} * contents.replicas, contents.replicas);
    return std::ranges::count(owners, node) != 0 ||
           std::ranges::count(handover.new_owners, node) != 0;
  });
}

}  // namespace

SmallestQuorums smallest_quorums(const Epoch& epoch) {
  SmallestQuorums out{.r = epoch.replicas(), .w = epoch.replicas()};
  for (const Bucket& bucket : epoch.buckets()) {
    out.r = std::min(out.r, is_planted("quorums of now") ? bucket.r : bucket.lowest_r());
    out.w = std::min(out.w, is_planted("quorums of now") ? bucket.w : bucket.lowest_w());
  }
  if (!epoch.is_resizing()) return {.r = out.r, .w = out.w};
  out.new_r = out.new_w = epoch.new_replicas();
  for (const Bucket& bucket : epoch.buckets()) {
    const Quorums after =
        resized(Quorums{bucket.r, bucket.w}, {epoch.replicas(), epoch.new_replicas()});
    out.new_r = std::min(out.new_r, after.r);
    out.new_w = std::min(out.new_w, after.w);
  }
  return out;
}

Bucket among_new(const Epoch& epoch, const Bucket& bucket) {
  return resized(bucket, {epoch.replicas(), epoch.new_replicas()});
}

EpochContents following(const Epoch& base) {
  EpochContents next = base.contents();
  next.number.number += 1;
  return next;
}

Result<void> open_change(EpochContents& next, std::vector<Handover> handovers,
                         std::vector<NodeId> removed, std::vector<NodeId> leaving) {
  if (handovers.empty())
    return fail(ErrorCode::invalid_argument, "a change must move at least one partition");
  std::ranges::sort(handovers, {}, &Handover::partition);
  for (const Handover& handover : handovers) {
    const auto partition = handover.partition.value;
    if (partition >= next.partitions) {
      return fail(ErrorCode::invalid_argument,
                  "there is no partition " + std::to_string(partition));
    }
    if (next.stages[partition] != Stage::stable) {
      return fail(ErrorCode::refused, "partition " + std::to_string(partition) +
                                          " is part of another change; wait until that has ended");
    }
  }
  for (const Handover& handover : handovers) {
    next.stages[handover.partition.value] = Stage::open;
    next.configurations[handover.partition.value].value += 1;
  }
  std::ranges::sort(removed);
  std::ranges::sort(leaving);
  next.changes.push_back({.id = next.number.number,
                          .removed = std::move(removed),
                          .handovers = std::move(handovers),
                          .leaving = std::move(leaving)});
  return {};
}

Result<void> open_fence(EpochContents& next) {
  if (!next.changes.empty()) {
    return fail(ErrorCode::refused, "change " + std::to_string(next.changes.front().id) +
                                        " is under way; wait until that has ended");
  }
  // A change that only raises fences, and moves no data, has two uses. It shuts out requests that
  // still use a bucket's old, lower R. In linearizable buckets, it also lets copies that had lost
  // their data vote again.
  if (!has_linearizable(next.buckets) &&
      std::ranges::none_of(next.buckets, [](const Bucket& one) { return one.least_r != 0; })) {
    return fail(ErrorCode::refused,
                "a fence is not needed, because no bucket ever had a lower R than it has now");
  }
  std::vector<Handover> handovers;
  for (std::uint32_t partition = 0; partition < next.partitions; ++partition) {
    const auto owners =
        std::span(next.owners).subspan(std::size_t{partition} * next.replicas, next.replicas);
    handovers.push_back(
        {.partition = PartitionId{partition}, .new_owners = {owners.begin(), owners.end()}});
  }
  return open_change(next, std::move(handovers), {});
}

const Change* change_of_all(const EpochContents& contents) {
  const auto found = std::ranges::find_if(contents.changes, [&contents](const Change& change) {
    return change.handovers.size() == contents.partitions;
  });
  return found == contents.changes.end() ? nullptr : &*found;
}

Result<void> take_step(EpochContents& next, std::uint64_t change, Step step) {
  const auto found = find(next, change);
  if (!found) return std::unexpected(found.error());
  Change& moving = **found;
  if (moving.stage != stage_before(step)) {
    return fail(ErrorCode::refused, "change " + std::to_string(change) +
                                        " is not at the stage that this step belongs to");
  }
  if (moving.is_paused && step == Step::cut_over) {
    return fail(ErrorCode::refused, "change " + std::to_string(change) + " is paused");
  }
  if (step == Step::finish) adopt_replicas(next);
  for (const Handover& handover : moving.handovers) move_to(next, handover, step);
  if (step == Step::finish && change_of_all(next) == &moving) {
    for (Bucket& bucket : next.buckets) bucket.least_r = 0;
  }
  moving.stage = stage_after(step);
  if (step == Step::abort) moving.leaving.clear();
  if (moving.stage != Stage::stable) return {};
  std::erase_if(next.changes, [change](const Change& one) { return one.id == change; });
  next.new_sites.clear();
  return {};
}

bool remove_from_changes(EpochContents& next, NodeId node) {
  bool was_any = false;
  for (Change& change : next.changes) {
    const auto place = std::ranges::lower_bound(change.removed, node);
    const bool is_removed = place != change.removed.end() && *place == node;
    if (is_removed || !takes_part(next, change, node)) continue;
    change.removed.insert(place, node);
    was_any = true;
  }
  return was_any;
}

bool is_removed(const Epoch& epoch, NodeId node) {
  return std::ranges::any_of(epoch.changes(), [node](const Change& change) {
    return std::ranges::binary_search(change.removed, node);
  });
}

Result<void> pause_change(EpochContents& next, std::uint64_t change, bool is_paused) {
  const auto found = find(next, change);
  if (!found) return std::unexpected(found.error());
  if ((*found)->stage != Stage::open) {
    return fail(ErrorCode::refused, "only a change at the stage `open` can be paused or resumed");
  }
  (*found)->is_paused = is_paused;
  return {};
}

}  // namespace coterie::transition
