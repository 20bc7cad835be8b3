#include "ring/plan/balance.h"

#include <algorithm>
#include <cstddef>
#include <functional>

#include "base/limits.h"
#include "ring/bucket_kinds.h"
#include "ring/placement/shares.h"
#include "ring/sites.h"
#include "ring/transition/resize.h"

namespace coterie::plan {
namespace {

/// Returns the largest R or W of any bucket. If there are no buckets, returns a majority of
/// `replicas`, which is the usual quorum.
std::uint32_t greatest_quorum(const Epoch& epoch, std::uint32_t replicas) {
  std::uint32_t out = 0;
  for (const Bucket& bucket : epoch.buckets()) {
    const Bucket then = transition::resized(bucket, {epoch.replicas(), replicas});
    out = std::max({out, then.r, then.w});
  }
  return out == 0 ? replicas / 2 + 1 : out;
}

/// Returns a warning if the cluster survives fewer failures after the change than before, otherwise
/// an empty string. `thing` is "node" or "zone".
std::string fewer(const char* thing, std::uint32_t before, std::uint32_t after,
                  std::uint32_t before_whole, std::uint32_t after_whole) {
  const auto sentence = [thing](std::uint32_t left, std::uint32_t had, const char* when) {
    return "After this change only " + std::to_string(left) + " " + thing + (left == 1 ? "" : "s") +
           " may fail; " + when + " it is " + std::to_string(had);
  };
  if (after < before) return sentence(after, before, "now");
  if (after_whole < before_whole) {
    return sentence(after_whole, before_whole, "with all nodes running");
  }
  return {};
}

}  // namespace

FullestNode fullest_node(std::span<const Member> members, std::span<const NodeId> owners,
                         std::uint32_t replicas, std::span<const Site> sites) {
  const auto partitions = static_cast<std::uint32_t>(owners.size() / replicas);
  std::map<NodeId, std::uint32_t> owned;
  for (const NodeId owner : owners) ++owned[owner];
  FullestNode out;
  for (const SitePart& part : split_by_site(members, {owners, replicas, sites})) {
    const Shares shares = shares_of(part.nodes, partitions, part.replicas);
    for (std::size_t i = 0; i < part.nodes.size(); ++i) {
      const NodeId node = part.nodes[i].id;
      const double load = static_cast<double>(owned[node]) / std::max(1U, shares.loads[i].most);
      if (load > out.load) out = {.node = node, .load = load};
    }
  }
  return out;
}

std::uint32_t zones_to_spare(const std::map<std::string_view, std::uint32_t>& copies,
                             std::uint32_t spare) {
  std::vector<std::uint32_t> counts;
  for (const auto& [zone, count] : copies) counts.push_back(count);
  std::ranges::sort(counts, std::greater{});
  std::uint32_t gone = 0;
  std::uint32_t zones = 0;
  for (const auto count : counts) {
    gone += count;
    if (gone > spare) break;
    ++zones;
  }
  return zones;
}

Tolerance tolerance_of(const Epoch& epoch, std::span<const Member> members,
                       std::span<const NodeId> owners, std::span<const NodeId> lost,
                       const MarkedCopies& unsure, const MarkedCopies& without_votes,
                       std::span<const Site> sites) {
  // The zone of each member, except for the failed members in `lost`.
  std::map<NodeId, std::string> zone_of;
  for (const Member& member : members) {
    if (std::ranges::count(lost, member.id) == 0) zone_of[member.id] = member.whole_zone();
  }
  const auto replicas = static_cast<std::uint32_t>(owners.size() / epoch.partitions());
  const std::uint32_t needed = greatest_quorum(epoch, replicas);
  Tolerance out{.nodes = replicas, .zones = static_cast<std::uint32_t>(limits::zones)};
  // Lowers `out` to what a quorum of one partition tolerates. Returns false if the quorum is lost.
  const auto count = [&](PartitionId partition, std::span<const NodeId> group, std::uint32_t quorum,
                         const MarkedCopies& mute) {
    std::map<std::string_view, std::uint32_t> copies;
    std::uint32_t up = 0;
    for (const NodeId owner : group) {
      const auto zone = zone_of.find(owner);
      const bool is_out = is_marked(unsure, owner, partition, epoch.partitions()) ||
                          is_marked(mute, owner, partition, epoch.partitions());
      if (zone == zone_of.end() || is_out) continue;
      ++copies[zone->second];
      ++up;
    }
    if (up < quorum) return false;
    out.nodes = std::min(out.nodes, up - quorum);
    out.zones = std::min(out.zones, zones_to_spare(copies, up - quorum));
    return true;
  };
  if (!has_site_quorums(epoch.buckets())) sites = {};
  for (PartitionId partition{0}; partition.value < epoch.partitions(); ++partition.value) {
    const auto all = owners.subspan(std::size_t{partition.value} * replicas, replicas);
    if (!count(partition, all, needed, {})) return {};
    if (!without_votes.empty() && !count(partition, all, replicas / 2 + 1, without_votes))
      return {};
    for (const auto site : transition::by_site(all, sites)) {
      if (!count(partition, site, static_cast<std::uint32_t>(site.size() / 2 + 1), {})) return {};
    }
  }
  return out;
}

std::vector<std::string> tolerance_warnings(const ToleranceChange& change) {
  const auto& [before, after, before_whole, after_whole] = change;
  std::vector<std::string> out = {
      fewer("node", before.nodes, after.nodes, before_whole.nodes, after_whole.nodes),
      fewer("zone", before.zones, after.zones, before_whole.zones, after_whole.zones)};
  std::erase(out, std::string());
  return out;
}

}  // namespace coterie::plan
