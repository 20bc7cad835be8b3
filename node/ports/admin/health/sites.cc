#include "node/ports/admin/health/sites.h"

#include <algorithm>
#include <set>

#include "base/wire/feature_bits.h"
#include "node/ports/admin/health/verdict.h"
#include "ring/bucket_kinds.h"
#include "ring/partition_marks.h"
#include "ring/transition/entries.h"
#include "ring/transition/place_quorum.h"

namespace coterie::admin {
namespace {

using transition::PlaceQuorum;
using transition::Places;

/// The alert CoterieWritesAtRisk has the same bound.
constexpr auto at_risk_tolerated = std::chrono::seconds(60);

/// Returns true if an owner runs version 0.2. Its gossip has no RiskGaps, and it forgets its
/// unconfirmed writes when owners change.
bool hides_risk_gaps(const RingView& view) {
  return std::ranges::any_of(view.peers, [&view](const PeerView& peer) {
    const Member* member = view.epoch->member(peer.node);
    const auto known = peer.meta.features & (wire::sites_feature | wire::slow_nodes_feature);
    return member != nullptr && !member->is_witness && known == wire::sites_feature;
  });
}

void count_in_site(const MemberFacts& member, SiteHealth& out) {
  ++out.nodes;
  if (member.is_reachable()) ++out.nodes_alive;
  if (member.is_reachable() && member.has_bad_disk()) ++out.nodes_with_bad_disk;
  // A shard on a bad disk can neither report nor deliver its writes.
  if (member.state != SeenState::alive || member.has_bad_disk()) out.is_at_risk_complete = false;
}

SiteHealth members_in_site(const Facts& facts, const Site& site) {
  SiteHealth out{.name = site.name, .copies = site.copies};
  const auto voters = facts.epoch->voters();
  std::size_t voters_left = 0;
  const WallTime now = facts.now - std::chrono::milliseconds(facts.clock.clamped_by_ms);
  WallTime oldest = now;
  WallTime oldest_of_living = now;
  for (const MemberFacts& each : facts.members) {
    const Member& member = *facts.epoch->member(each.node);
    // A node that starts has not yet said whether it has lost writes that it confirmed to any site.
    const auto unsure = facts.unsure.find(each.node);
    const bool is_starting = unsure != facts.unsure.end() && unsure->second == all_partitions;
    if (is_starting && !member.is_witness) out.is_at_risk_complete = false;
    if (member.site != site.name) {
      if (each.is_reachable() && std::ranges::binary_search(voters, each.node)) ++voters_left;
    } else if (!member.is_witness) {
      count_in_site(each, out);
      const WallTime since = each.unconfirmed_since.value_or(now);
      oldest = std::min(oldest, since);
      if (each.state == SeenState::alive) oldest_of_living = std::min(oldest_of_living, since);
    }
  }
  out.is_unchecked =
      facts.are_owners_new ||
      (facts.view && (facts.view->has_risk_gaps(site.name) || hides_risk_gaps(*facts.view)));
  if (out.is_unchecked) out.is_at_risk_complete = false;
  out.voters_survive = 2 * voters_left > voters.size();
  // The last report of a dead node is soon outdated, because its neighbours deliver its writes.
  out.at_risk = std::chrono::duration_cast<std::chrono::seconds>(
      now - (out.is_away() ? oldest : oldest_of_living));
  return out;
}

/// The highest numbers that the buckets need. Buckets with `local` or `each` are left out.
struct NumbersNeeded {
  transition::Needed r;
  transition::Needed w;
  transition::Needed votes;
};

NumbersNeeded numbers_needed_in(const Epoch& epoch) {
  NumbersNeeded out;
  for (const Bucket& bucket : epoch.buckets()) {
    if (bucket.has_site_quorums()) continue;
    const Bucket after = transition::among_new(epoch, bucket);
    out.r = out.r.and_also({bucket.r, after.r});
    out.w = out.w.and_also({bucket.w, after.w});
    if (bucket.is_linearizable()) {
      out.votes = {epoch.replicas() / 2 + 1, epoch.new_replicas() / 2 + 1};
    }
  }
  return out;
}

/// The holders of a partition whose copies count, and those among them that also vote.
struct CountingCopies {
  Places up = 0;
  Places voting = 0;
};

bool reaches_numbers(const transition::Groups& groups, const NumbersNeeded& needed,
                     CountingCopies left) {
  return PlaceQuorum::of_write(groups, needed.w).is_reached(left.up) &&
         PlaceQuorum::of_read(groups, needed.r.of_readers(groups.stage)).is_reached(left.up) &&
         (needed.votes.of_old == 0 ||
          PlaceQuorum::of_write(groups, needed.votes).is_reached(left.voting));
}

CountingCopies copies_outside(const Facts& facts, const std::set<NodeId>& reachable,
                              PartitionId partition, const std::string& site) {
  const Epoch& epoch = *facts.epoch;
  const std::vector<NodeId> holders = epoch.holders(partition);
  CountingCopies out;
  for (std::size_t place = 0; place < holders.size(); ++place) {
    const NodeId node = holders[place];
    if (epoch.member(node)->site == site) continue;
    const CopyHealth copy = health_among(epoch, reachable, facts.view.get(), node, partition);
    if (copy.can_write) out.up |= Places{1} << place;
    if (copy.can_vote) out.voting |= Places{1} << place;
  }
  return out;
}

bool numbers_are_reached(const Facts& facts) {
  const NumbersNeeded needed = numbers_needed_in(*facts.epoch);
  const std::set<NodeId> reachable = facts.reachable();
  for (std::uint32_t p = 0; p < facts.epoch->partitions(); ++p) {
    const auto groups = transition::groups_of(facts.epoch->at(PartitionId{p}));
    if (!reaches_numbers(groups, needed, copies_outside(facts, reachable, PartitionId{p}, "")))
      return false;
  }
  return true;
}

/// Tries the loss of each site on each partition, and notes in `sites` which quorums are lost.
void try_site_losses(const Facts& facts, std::vector<SiteHealth>& sites) {
  const Epoch& epoch = *facts.epoch;
  const NumbersNeeded needed = numbers_needed_in(epoch);
  const std::set<NodeId> reachable = facts.reachable();
  std::vector<PlaceQuorum> local(sites.size());
  for (std::uint32_t p = 0; p < epoch.partitions(); ++p) {
    const auto configuration = epoch.at(PartitionId{p});
    const CountingCopies all = copies_outside(facts, reachable, PartitionId{p}, "");
    for (std::size_t i = 0; i < sites.size(); ++i) {
      const auto seen = transition::groups_of(configuration, sites[i].name);
      // Owners that form a quorum for a local write also form one for a local read.
      local[i] = PlaceQuorum::of_write(seen, seen.needed_for(SiteQuorum::local));
      if (!local[i].is_reached(all.up)) sites[i].has_local_quorums = false;
    }
    const auto groups = transition::groups_of(configuration);
    for (SiteHealth& lost : sites) {
      const CountingCopies left = copies_outside(facts, reachable, PartitionId{p}, lost.name);
      if (!reaches_numbers(groups, needed, left)) lost.numbers_survive = false;
      if (left.up == 0) lost.local_quorums_survive = false;
      for (std::size_t i = 0; i < sites.size(); ++i) {
        if (&sites[i] == &lost || sites[i].is_away()) continue;
        if (!local[i].is_reached(left.up)) lost.local_quorums_survive = false;
      }
    }
  }
}

}  // namespace

std::vector<SiteHealth> health_of_sites(const Facts& facts) {
  const Epoch& epoch = *facts.epoch;
  std::vector<SiteHealth> out;
  if (epoch.sites().size() < 2) return out;
  for (const Site& site : epoch.sites()) out.push_back(members_in_site(facts, site));
  try_site_losses(facts, out);
  const bool needs_each = std::ranges::any_of(epoch.buckets(), [](const Bucket& bucket) {
    const auto quorums = transition::quorums_of(bucket);
    return quorums.r_sites == SiteQuorum::each || quorums.w_sites == SiteQuorum::each;
  });
  const bool needs_local = has_site_quorums(epoch.buckets());
  for (SiteHealth& site : out) {
    site.may_fail =
        site.numbers_survive && !needs_each && (site.local_quorums_survive || !needs_local);
  }
  return out;
}

bool is_away_with_site(const Member& member, std::span<const SiteHealth> sites) {
  const auto site = std::ranges::find(sites, member.site, &SiteHealth::name);
  return !member.is_witness && site != sites.end() && site->is_away();
}

std::optional<std::string> local_service_text(const Facts& facts,
                                              std::span<const SiteHealth> sites) {
  if (std::ranges::none_of(facts.epoch->buckets(), &Bucket::is_local)) return std::nullopt;
  if (std::ranges::count(sites, false, &SiteHealth::has_local_quorums) != 1) return std::nullopt;
  const auto away = std::ranges::find(sites, false, &SiteHealth::has_local_quorums);
  if (away->name == facts.epoch->member(facts.self)->site) return std::nullopt;
  const std::string others =
      away->is_away()
          ? "local requests go on in the remaining sites"
          : "site " + away->name + " lacks a majority; local requests go on in the other sites";
  return others + ", but requests that need " +
         (numbers_are_reached(facts) ? "" : "a majority of all copies or ") + "`each` are refused";
}

void judge_writes_at_risk(std::span<const SiteHealth> sites, std::vector<Problem>& out) {
  // If only one site is left, the problem `site_away` already gives the reason.
  if (std::ssize(sites) - std::ranges::count_if(sites, &SiteHealth::is_away) < 2) return;
  for (const SiteHealth& site : sites) {
    if (site.is_away() || site.at_risk <= at_risk_tolerated) continue;
    out.push_back({Level::degraded,
                   "writes_at_risk",
                   "if site " + site.name + " failed now, it could lose " +
                       (site.is_at_risk_complete ? "" : "at least ") +
                       std::to_string(site.at_risk.count()) +
                       " s of writes, because no other site has confirmed them; check the link "
                       "between the sites, and run `cluster-admin handoff`",
                   {}});
  }
}

}  // namespace coterie::admin
