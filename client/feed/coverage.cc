#include "client/feed/coverage.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "ring/sites.h"

namespace coterie::client::feed {
namespace {

std::uint64_t sum_of_configurations(const FeedCursor& cursor, const Epoch& epoch) {
  std::uint64_t sum = 0;
  for (PartitionId at{cursor.first_partition}; at.value < cursor.end_partition; ++at.value) {
    sum += epoch.configuration(at).value;
  }
  return sum;
}

/// Returns the lowest W of the writes that the reader may not have got yet.
std::uint32_t lowest_w_since(const FeedCursor& cursor, const Epoch& epoch, const Bucket& bucket) {
  const bool was_resized = bucket.feed.resized_in > cursor.settled_epoch;
  return std::min(fewest_holders(epoch.contents(), bucket),
                  was_resized ? bucket.feed.former_w : UINT32_MAX);
}

/// Returns the highest number of owners of one partition whose notes are not covered. If writes are
/// local, it counts in each site on its own.
std::uint64_t most_uncovered(const FeedCursor& cursor, const Epoch& epoch,
                             const std::function<bool(const FeedCursor::Node&)>& is_covered) {
  std::vector<NodeId> uncovered;
  for (const FeedCursor::Node& node : cursor.nodes) {
    if (!is_covered(node)) uncovered.push_back(node.id);
  }
  // After a change of the ring, the reader does not know who the owners were in between. So it
  // counts all uncovered members, and all nodes that have left.
  if (cursor.configurations != sum_of_configurations(cursor, epoch)) {
    return uncovered.size() + (epoch.contents().departures - cursor.departures);
  }
  const auto is_uncovered = [&](NodeId id) { return std::ranges::binary_search(uncovered, id); };
  const bool is_local =
      epoch.bucket(cursor.bucket_id)->w_sites == SiteQuorum::local && epoch.sites().size() > 1;
  std::ptrdiff_t most = 0;
  for (PartitionId at{cursor.first_partition};
       !uncovered.empty() && at.value < cursor.end_partition; ++at.value) {
    auto lacking = epoch.holders(at);
    std::erase_if(lacking, std::not_fn(is_uncovered));
    for (const NodeId one : lacking) {
      const auto counts = [&](NodeId other) { return !is_local || !are_apart(epoch, one, other); };
      most = std::max(most, std::ranges::count_if(lacking, counts));
    }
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
  return most_uncovered(cursor, epoch, is_covered) < lowest_w_since(cursor, epoch, bucket);
}

std::optional<std::string> gap_in(const FeedCursor& cursor, const Epoch& epoch) {
  // A scar counts for ever. A write may reach its owners one after the other, so its notes can be
  // skipped one after the other, too, with rounds in between.
  const auto is_whole = [](const auto& node) { return !node.is_missing && !node.is_scarred; };
  if (has_all_notes(cursor, epoch, is_whole)) return std::nullopt;
  if (std::ranges::any_of(cursor.nodes, &FeedCursor::Node::is_scarred)) {
    return "nodes no longer have changes that this reader had not read; if it is often so far "
           "behind, raise the bucket's --feed, or the nodes' feed.disk_percent";
  }
  return "too many nodes have lost their data or left the cluster";
}

void settle(FeedCursor& cursor, const Epoch& epoch) {
  cursor.settled_epoch = epoch.number().number;
  cursor.configurations = sum_of_configurations(cursor, epoch);
  cursor.departures = epoch.contents().departures;
}

}  // namespace coterie::client::feed
