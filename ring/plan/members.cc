#include "ring/plan/members.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "ring/birth.h"
#include "ring/plan/under_way.h"
#include "ring/sites.h"

namespace coterie::plan {
namespace {

/// Applies one staged change to the list of members. It is a visitor for std::visit.
struct Apply {
  std::map<NodeId, Member>& members;

  void operator()(const Join& join) const { members[join.member.id] = join.member; }
  void operator()(const Replace& replace) const {
    members[replace.by.id] = replace.by;
    // The new node inherits the partitions, and with them the reason for the tilt.
    if (const auto old = members.extract(replace.node)) {
      members[replace.by.id].tilt = old.mapped().tilt;
    }
  }
  void operator()(const Weigh& weigh) const {
    members.at(weigh.node).weight = weigh.weight;
    members.at(weigh.node).tilt = 0;
  }
  void operator()(const Rezone& rezone) const { members.at(rezone.node).zone = rezone.zone; }
  void operator()(const Leave& leave) const { members.erase(leave.node); }
  void operator()(const Remove& remove) const { members.erase(remove.node); }
  void operator()(const Replicas& /*replicas*/) const {}
  void operator()(const Resite& resite) const { members.at(resite.node).site = resite.site; }
  void operator()(const Balance& /*balance*/) const {
    for (auto& [id, member] : members) member.tilt = 0;
  }
};

/// Removes the members of dropped sites, and gives a site to those without one (see Replicas).
void follow_sites(std::vector<Member>& members, std::span<const Site> before,
                  std::vector<Site> after) {
  std::erase_if(members, [&](const Member& member) {
    return !member.is_witness && has_site(before, member.site) && !has_site(after, member.site);
  });
  for (const Member& member : members) {
    std::erase_if(after,
                  [&](const Site& site) { return !member.is_witness && site.name == member.site; });
  }
  if (!before.empty() || after.size() != 1) return;
  for (Member& member : members) {
    if (member.site.empty() && !member.is_witness) member.site = after.front().name;
  }
}

/// Returns why the node must stay a member in the epoch `next`, or an empty string if the node may
/// leave.
std::string bound_by(const EpochContents& next, NodeId node) {
  if (std::ranges::count(next.owners, node) != 0) return "still owns partitions";
  for (const Change& change : next.changes) {
    const auto which = "change " + std::to_string(change.id);
    if (std::ranges::count(change.removed, node) != 0) return "is listed as removed by " + which;
    for (const Handover& handover : change.handovers) {
      if (std::ranges::count(handover.new_owners, node) != 0)
        return "will receive partitions in " + which;
    }
  }
  return {};
}

}  // namespace

std::vector<Member> target_members(const Epoch& base, std::span<const StagedChange> staged) {
  std::map<NodeId, Member> members;
  for (const Member& member : base.members()) members[member.id] = member;
  for (const NodeId node : already_leaving(base)) members.erase(node);
  for (const StagedChange& change : staged) std::visit(Apply{members}, change);
  std::vector<Member> out;
  out.reserve(members.size());
  for (const auto& [id, member] : members) out.push_back(member);
  follow_sites(out, target_sites(base, {}), target_sites(base, staged));
  return out;
}

Result<void> check_members_fit(std::span<const Member> members, std::span<const Site> sites) {
  std::map<std::string_view, std::uint32_t> nodes;
  // A mistyped name shows best in a member that names a site, so those come first.
  std::vector<Member> ordered(members.begin(), members.end());
  std::ranges::stable_sort(ordered, {}, [](const Member& member) { return member.site.empty(); });
  for (const Member& member : ordered) {
    if (member.is_witness) continue;
    ++nodes[member.site];
    if (sites.empty() || has_site(sites, member.site)) continue;
    const auto who = "node " + to_hex(member.id);
    return fail(
        ErrorCode::refused,
        member.site.empty()
            ? who + " is in no site; set node.site on a new node, or stage `site` for a member"
            : who + " is in site " + member.site + ", which holds no copies; stage `replicas " +
                  text_of(sites) + " " + member.site + "=3`, or take the node out");
  }
  if (sites.empty() && nodes.size() > 1) {
    return fail(
        ErrorCode::refused,
        "the nodes are in different sites; stage the copies of each site, as in `replicas " +
            std::string(nodes.begin()->first.empty() ? "NAME" : nodes.begin()->first) + "=3 " +
            std::string(nodes.rbegin()->first) + "=3`");
  }
  for (const Site& site : sites) {
    if (nodes[site.name] >= site.copies) continue;
    return fail(ErrorCode::refused,
                "site " + site.name + " needs " + std::to_string(site.copies) +
                    " nodes for its copies, but would have " + std::to_string(nodes[site.name]) +
                    "; stage a `join` for each missing node, or fewer `replicas`");
  }
  return {};
}

std::vector<NodeId> removed_nodes(std::span<const StagedChange> staged) {
  std::vector<NodeId> out;
  for (const StagedChange& change : staged) {
    const auto* replace = std::get_if<Replace>(&change);
    if (const auto* remove = std::get_if<Remove>(&change)) out.push_back(remove->node);
    if (replace != nullptr && replace->is_dead) out.push_back(replace->node);
  }
  std::ranges::sort(out);
  return out;
}

std::vector<NodeId> voters_of(const EpochContents& next) {
  if (next.changes.empty()) return choose_voters(next.members);
  std::set<NodeId> owners(next.owners.begin(), next.owners.end());
  // A witness needs no data to vote, so it counts like an owner.
  for (const Member& member : next.members) {
    if (member.is_witness) owners.insert(member.id);
  }
  std::set<NodeId> leaving;
  std::set<NodeId> removed;
  for (const Change& change : next.changes) {
    leaving.insert(change.leaving.begin(), change.leaving.end());
    removed.insert(change.removed.begin(), change.removed.end());
  }
  std::vector<Member> target;
  std::vector<Member> present;
  for (const Member& member : next.members) {
    if (removed.contains(member.id)) continue;
    if (!leaving.contains(member.id)) target.push_back(member);
    if (owners.contains(member.id)) present.push_back(member);
  }
  // Rates a group of voters by how many of them can fail while a majority remains. Nodes that own
  // no partition yet count as failed. In a tie, the larger group wins.
  const auto strength = [&owners](const std::vector<NodeId>& voters) {
    const auto known =
        std::ranges::count_if(voters, [&owners](NodeId voter) { return owners.contains(voter); });
    return std::pair(known - static_cast<std::ptrdiff_t>(voters.size() / 2 + 1), voters.size());
  };
  auto wanted = choose_voters(target);
  auto now = choose_voters(present);
  return !now.empty() && strength(now) > strength(wanted) ? now : wanted;
}

Result<void> settle_members(EpochContents& next, std::span<const NodeId> leaving) {
  const auto leaves = [leaving](NodeId node) { return std::ranges::count(leaving, node) != 0; };
  std::vector<Member> left;
  for (const Member& member : next.members) {
    if (!leaves(member.id)) {
      left.push_back(member);
      continue;
    }
    const auto bound = bound_by(next, member.id);
    if (bound.empty()) continue;
    return fail(ErrorCode::refused,
                "node " + to_hex(member.id) + " cannot leave yet, because it " + bound);
  }
  if (left.size() < next.replicas) {
    return fail(
        ErrorCode::refused,
        "the cluster would have fewer members than copies of each record; add a node first");
  }
  next.members = std::move(left);
  next.voters = voters_of(next);
  return {};
}

}  // namespace coterie::plan
