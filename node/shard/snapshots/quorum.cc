#include "node/shard/snapshots/quorum.h"

#include <algorithm>

#include "base/planted.h"
#include "ring/transition/configuration.h"
#include "ring/transition/resize.h"

namespace coterie::snapshots {

Quorum::Quorum(const Epoch& epoch, std::span<const BucketId> buckets) : epoch_(epoch) {
  for (const BucketId id : buckets) {
    const Bucket& bucket = *epoch.bucket(id);
    const auto r_among = [&](std::uint32_t owners) {
      if (bucket.is_linearizable() || bucket.has_site_quorums()) return owners / 2 + 1;
      return transition::resized(transition::quorums_of(bucket), {epoch.replicas(), owners}).r;
    };
    old_r_ = std::max(old_r_, r_among(epoch.replicas()));
    new_r_ = std::max(new_r_, r_among(epoch.new_replicas()));
    needs_each_site_ = needs_each_site_ || bucket.has_site_quorums();
  }
}

bool Quorum::is_reached(PartitionId partition, std::span<const NodeId> nodes) const {
  if (is_planted("snapshot of one copy")) return !nodes.empty();
  const auto count = [nodes](std::span<const NodeId> owners) {
    const auto is_there = [nodes](NodeId owner) { return std::ranges::count(nodes, owner) != 0; };
    return static_cast<std::size_t>(std::ranges::count_if(owners, is_there));
  };
  const auto has_majority = [&](auto owners) { return count(owners) > owners.size() / 2; };
  const auto has_enough = [&](std::span<const NodeId> owners, std::span<const Site> sites,
                              std::uint32_t r) {
    if (count(owners) < r) return false;
    return !needs_each_site_ ||
           std::ranges::all_of(transition::by_site(owners, sites), has_majority);
  };
  const transition::Configuration at = epoch_.at(partition);
  // Until the cut-over, the new owners are being filled, and the old ones have all writes.
  return has_enough(at.old_owners, at.old_sites, old_r_) &&
         (at.stage != Stage::cut_over || has_enough(at.new_owners, at.new_sites, new_r_));
}

void Quorum::trim(PartitionId partition, std::vector<NodeId>& nodes) const {
  for (auto place = std::ssize(nodes) - 1; place > 0; --place) {
    std::vector<NodeId> fewer = nodes;
    fewer.erase(fewer.begin() + place);
    if (is_reached(partition, fewer)) nodes = std::move(fewer);
  }
}

}  // namespace coterie::snapshots
