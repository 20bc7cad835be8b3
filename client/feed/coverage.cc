#include "client/feed/coverage.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace coterie::client::feed {
namespace {

std::uint64_t sum_of_configurations(const FeedCursor& cursor, const Epoch& epoch) {
  std::uint64_t sum = 0;
  for (PartitionId at{cursor.first_partition}; at.value < cursor.end_partition; ++at.value) {
    sum += epoch.configuration(at).value;
  }
  return sum;
}

/// Returns `now`, or the W from before a resize that the reader has not caught up with.
std::uint32_t lowest_since(const FeedCursor& cursor, const Bucket& bucket, std::uint32_t now) {
  const bool was_resized = bucket.feed.resized_in > cursor.settled_epoch;
  return was_resized ? std::min(now, bucket.feed.former_w) : now;
}

/// Returns the highest number of owners of one partition whose notes are not covered.
std::uint64_t most_uncovered(const FeedCursor& cursor, const Epoch& epoch,
                             const std::function<bool(const FeedCursor::Node&)>& is_covered) {
  std::vector<NodeId> uncovered;
  for (const FeedCursor::Node& node : cursor.nodes) {
    if (!is_covered(node)) uncovered.push_back(node.id);
  }
  // If owners have changed, any member may have been an owner meanwhile, and so may any that left.
  if (cursor.configurations != sum_of_configurations(cursor, epoch)) {
    return uncovered.size() + (epoch.contents().departures - cursor.departures);
  }
  const auto is_uncovered = [&](NodeId id) { return std::ranges::binary_search(uncovered, id); };
  std::ptrdiff_t most = 0;
  for (PartitionId at{cursor.first_partition};
       !uncovered.empty() && at.value < cursor.end_partition; ++at.value) {
    most = std::max(most, std::ranges::count_if(epoch.owners(at), is_uncovered));
  }
  return static_cast<std::uint64_t>(most);
}

}  // namespace

void follow_members(FeedCursor& cursor, const Epoch& epoch,
                    const std::function<std::uint16_t(NodeId)>& shards_of) {
  cursor.epoch = epoch.number();
  std::erase_if(cursor.nodes, [&](const auto& node) { return epoch.member(node.id) == nullptr; });
  for (const Member& member : epoch.members()) {
    auto node = std::ranges::lower_bound(cursor.nodes, member.id, {}, &FeedCursor::Node::id);
    if (node == cursor.nodes.end() || node->id != member.id) {
      const bool starts = cursor.phase == FeedCursor::Phase::starting;
      node = cursor.nodes.insert(node, {.id = member.id, .starts_at_end = starts});
    }
    const std::uint16_t shards = shards_of(member.id);
    if (shards == 0 || shards == node->places.size()) continue;
    // Only a node that has lost its data can change its number of shards.
    if (!node->places.empty())
      *node = {.id = node->id, .is_missing = true, .is_scarred = node->is_scarred};
    node->places.assign(shards, {});
  }
}

bool has_all_notes(const FeedCursor& cursor, const Epoch& epoch,
                   const std::function<bool(const FeedCursor::Node&)>& is_covered) {
  const Bucket& bucket = *epoch.bucket(cursor.bucket_id);
  return most_uncovered(cursor, epoch, is_covered) <
         lowest_since(cursor, bucket, bucket.lowest_w());
}

std::optional<std::string> gap_in(const FeedCursor& cursor, const Epoch& epoch) {
  const auto is_there = [](const FeedCursor::Node& node) { return !node.is_missing; };
  if (!has_all_notes(cursor, epoch, is_there)) {
    return "too many nodes have dropped or lost changes that this reader had not read, or have "
           "left the cluster";
  }
  // A write that reaches its owners one after the other has few notes at any moment, so each of
  // them can be skipped alone. One copy must remain whose notes are complete.
  const auto is_whole = [](const auto& node) { return !node.is_missing && !node.is_scarred; };
  const std::uint32_t copies =
      lowest_since(cursor, *epoch.bucket(cursor.bucket_id), epoch.replicas());
  if (most_uncovered(cursor, epoch, is_whole) >= copies) {
    return "over time, too many nodes have dropped changes that this reader had not read";
  }
  return std::nullopt;
}

void settle(FeedCursor& cursor, const Epoch& epoch) {
  cursor.settled_epoch = epoch.number().number;
  cursor.configurations = sum_of_configurations(cursor, epoch);
  cursor.departures = epoch.contents().departures;
}

}  // namespace coterie::client::feed
