#include "node/control/autopilot/lost_members.h"

#include <algorithm>

#include "node/common/copy_health.h"
#include "node/control/members/membership_status.h"
#include "ring/sites.h"

namespace coterie {
namespace {

const wire::NodeAbsence* current_absence(NodeId node, const NodeFacts& reporter) {
  const auto found = std::ranges::find(reporter.absences, node, &wire::NodeAbsence::node);
  return found == reporter.absences.end() || found->is_over ? nullptr : &*found;
}

const Member* only_namesake(const NodeFacts& empty, const Epoch& epoch, const NodeNames& names) {
  const auto name_of = [&names](NodeId node) {
    const auto found = names.all().find(to_hex(node));
    return found == names.all().end() ? std::string() : found->second.name;
  };
  const std::string name = name_of(empty.node);
  if (name.empty()) return nullptr;
  const Member* out = nullptr;
  for (const Member& member : epoch.members()) {
    if (name_of(member.id) != name) continue;
    if (out != nullptr) return nullptr;
    out = &member;
  }
  const bool fits =
      out != nullptr && out->site == empty.site && out->is_witness == empty.is_witness;
  return fits ? out : nullptr;
}

std::string objection_of(const Member& other, NodeId empty, NodeId lost, const Epoch& epoch,
                         const FactsByAddress& answers) {
  const std::string who = "node " + short_name(other.id);
  const NodeFacts* facts = answer_from(answers, other.id);
  // Acknowledged writes may lie only on the disks of these two members.
  if (facts == nullptr || facts->cluster != epoch.cluster()) return who + " is away, too";
  if (facts->epoch != epoch.number()) return who + " has another epoch";
  if (current_absence(lost, *facts) == nullptr) return who + " still hears that member";
  const auto is_concerned = [&](NodeId node) { return node == lost || node == empty; };
  if (std::ranges::any_of(facts->staged_nodes, is_concerned)) {
    return "an operator has staged a change for it at " + who;
  }
  return {};
}

}  // namespace

bool is_empty_node(const NodeFacts& facts) {
  return facts.standing == wire::NodeStanding::waiting ||
         facts.standing == wire::NodeStanding::forming;
}

const Member* lost_member_of(const NodeFacts& empty, const Epoch& epoch, const NodeNames& names,
                             const FactsByAddress& answers) {
  if (!takes_empty_nodes(epoch) || !is_empty_node(empty)) return nullptr;
  const auto members = epoch.members();
  const auto at_address = std::ranges::find(members, empty.gossip_address, &Member::address);
  const Member* out = at_address == members.end() ? nullptr : &*at_address;
  if (out == nullptr && !empty.is_spare) out = only_namesake(empty, epoch, names);
  if (out == nullptr || epoch.is_leaving(out->id)) return nullptr;
  return answer_from(answers, out->id) == nullptr ? out : nullptr;
}

std::string obstacle_to_recovery(const NodeFacts& empty, const Member& lost, const Epoch& epoch,
                                 const NodeNames& names, const FactsByAddress& answers) {
  if (epoch.replicas() == 1 && !lost.is_witness) return "the cluster has no other copy of its data";
  const auto voters = epoch.voters();
  if (voters.size() <= 2 && std::ranges::count(voters, lost.id) != 0) {
    return "the other voters are no majority";
  }
  // The volume may only not be mounted, and after a recovery the cluster refuses it.
  for (const Bucket& bucket : epoch.contents().buckets) {
    if (lost.is_witness || fewest_holders(epoch.contents(), bucket) > 1) continue;
    return "that member may have the only copy of writes to bucket \"" + bucket.name +
           "\", which one owner can acknowledge";
  }
  for (const Member& other : epoch.members()) {
    if (other.id == lost.id) continue;
    auto objection = objection_of(other, empty.node, lost.id, epoch, answers);
    if (!objection.empty()) return objection;
  }
  if (empty.gossip_address == lost.address) return {};
  for (const auto& [address, rival] : answers) {
    if (!rival || rival->node == empty.node) continue;
    if (lost_member_of(*rival, epoch, names, answers) != &lost) continue;
    return "the empty node at " + address + " may be that member, too";
  }
  return {};
}

bool has_weak_copies(const MemberMeta& meta) {
  return !meta.unsure.empty() || !meta.without_votes.empty() || has_bad_disk(meta);
}

bool was_stopped_cleanly(NodeId lost, const FactsByAddress& answers) {
  return std::ranges::any_of(answers, [lost](const auto& entry) {
    const auto* absence = entry.second ? current_absence(lost, *entry.second) : nullptr;
    return absence != nullptr && absence->is_stopped;
  });
}

}  // namespace coterie
