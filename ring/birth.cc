#include "ring/birth.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/limits.h"
#include "ring/feeds.h"
#include "ring/sites.h"
#include "ring/transition/resize.h"

namespace coterie {

namespace {

using VoterGroups = std::map<std::string, std::vector<NodeId>>;

/// Takes a node from each group in turn, and repeats this until it has `wanted` nodes.
std::vector<NodeId> in_turns(const VoterGroups& groups, std::size_t wanted) {
  std::vector<NodeId> out;
  for (std::size_t round = 0; out.size() < wanted; ++round) {
    for (const auto& [name, ids] : groups) {
      if (round < ids.size() && out.size() < wanted) out.push_back(ids[round]);
    }
  }
  return out;
}

/// Returns the members of each site, in an order that spreads them over its zones. The witnesses
/// that name no site count as one more site.
VoterGroups voters_by_site(const std::vector<Member>& members) {
  std::map<std::string, std::pair<VoterGroups, std::size_t>> sites;
  for (const Member& member : members) {
    auto& [zones, count] = sites[member.is_witness && member.site.empty() ? " " : member.site];
    zones[member.zone].push_back(member.id);
    ++count;
  }
  VoterGroups out;
  for (auto& [name, site] : sites) {
    for (auto& [zone, ids] : site.first) std::ranges::sort(ids);
    out[name] = in_turns(site.first, site.second);
  }
  return out;
}

}  // namespace

std::vector<NodeId> choose_voters(const std::vector<Member>& members) {
  if (members.empty()) return {};
  const VoterGroups sites = voters_by_site(members);
  const std::size_t odd = members.size() - (members.size() % 2 == 0 ? 1 : 0);
  std::vector<NodeId> voters = in_turns(sites, std::min(odd, limits::voters_most));
  const auto has_majority = [&voters](const auto& site) {
    const auto votes = [&voters](NodeId id) { return std::ranges::count(voters, id) != 0; };
    return 2 * std::ranges::count_if(site.second, votes) > std::ssize(voters);
  };
  while (sites.size() >= 3 && std::ranges::any_of(sites, has_majority)) {
    voters.resize(voters.size() - 2);
  }
  std::ranges::sort(voters);
  return voters;
}

Result<std::vector<Site>> first_sites(const std::vector<Member>& members, std::uint32_t replicas) {
  std::vector<Site> out;
  const Member* without = nullptr;
  for (const Member& member : members) {
    if (member.is_witness) continue;
    if (member.site.empty()) {
      without = &member;
      continue;
    }
    if (!has_site(out, member.site)) out.push_back({.name = member.site});
    Site& site = *std::ranges::find(out, member.site, &Site::name);
    site.copies = std::min(site.copies + 1, replicas);
  }
  if (!out.empty() && without != nullptr) {
    return fail(ErrorCode::invalid_argument, "other initial members have a site, but the node at " +
                                                 without->address +
                                                 " has none; set node.site there");
  }
  if (auto fine = check_sites(out); !fine) {
    return fail(ErrorCode::invalid_argument,
                fine.error().message + "; lower cluster.replicas, which counts for each site");
  }
  return out;
}

Result<Epoch> first_epoch(BirthInput input) {
  std::ranges::sort(input.members, {}, &Member::id);
  std::ranges::sort(input.buckets, {}, &Bucket::name);
  const std::uint32_t replicas = input.sites.empty() ? input.replicas : copies_in(input.sites);
  for (std::size_t i = 0; i < input.buckets.size(); ++i) {
    input.buckets[i] = transition::resized(input.buckets[i], {input.replicas, replicas});
    input.buckets[i].id = BucketId{static_cast<std::uint32_t>(i + 1)};
  }
  auto owners = place_in_sites({.members = input.members,
                                .partitions = input.partitions,
                                .replicas = replicas,
                                .sites = input.sites});
  if (!owners) return std::unexpected(std::move(owners.error()));

  std::vector<NodeId> voters = choose_voters(input.members);
  EpochContents first{
      .number = {.lineage = 1, .number = 1},
      .cluster = input.cluster,
      .hash_seed = input.hash_seed,
      .partitions = input.partitions,
      .replicas = replicas,
      .members = std::move(input.members),
      .voters = std::move(voters),
      .buckets = std::move(input.buckets),
      .owners = std::move(*owners),
      .configurations = std::vector(input.partitions, ConfigurationNumber{1}),
      .stages = std::vector(input.partitions, Stage::stable),
      .sites = std::move(input.sites),
  };
  first.has_large_changes = std::ranges::any_of(first.buckets, &Bucket::is_limited_or_flushed);
  carry_feeds({}, first);
  return Epoch::make(std::move(first));
}

}  // namespace coterie
