#include "node/ports/admin/health/broken_links.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "node/common/ring_view.h"
#include "ring/sites.h"

namespace coterie::admin {
namespace {

/// A problem names at most this many of the nodes that cannot reach a port.
constexpr std::size_t senders_named = 3;

std::string senders_in_words(const std::vector<const LinkFacts*>& links) {
  std::string text = links.size() == 1 ? "node " : "nodes ";
  for (std::size_t i = 0; i < std::min(links.size(), senders_named); ++i) {
    if (i > 0) text += i + 1 == links.size() ? " and " : ", ";
    text += short_name(links[i]->from);
  }
  if (links.size() <= senders_named) return text;
  return text + " and " + std::to_string(links.size() - senders_named) + " more";
}

void judge_slow_nodes(const RingView& view, std::vector<Problem>& out) {
  for (const SlowNode& slow : view.slow_nodes()) {
    const PeerView* peer = view.peer(slow.node);
    if (!slow.is_lasting || peer == nullptr || peer->liveness == wire::Liveness::left) continue;
    // A node that is alone in its site may just be far away.
    const bool has_neighbour = std::ranges::any_of(view.epoch->members(), [&](const Member& other) {
      return other.id != slow.node && !other.is_witness &&
             !are_apart(*view.epoch, slow.node, other.id);
    });
    out.push_back(
        {has_neighbour ? Level::degraded : Level::ok, "node_slow",
         "node " + short_name(slow.node) + " is slow: its peer port " + peer->meta.peer.text() +
             " keeps answering much later than those of the other nodes; requests use other "
             "owners, but its own clients wait; check its network, CPU limits and swap",
         slow.node});
  }
}

}  // namespace

void judge_links(const Facts& facts, std::vector<Problem>& out) {
  if (facts.view != nullptr) judge_slow_nodes(*facts.view, out);
  std::map<NodeId, std::vector<const LinkFacts*>> by_target;
  std::set<NodeId> cut_off;
  std::set<NodeId> bad_disks;
  for (const MemberFacts& member : facts.members) {
    if (member.is_cut_off) cut_off.insert(member.node);
    if (member.has_bad_disk()) bad_disks.insert(member.node);
  }
  for (const LinkFacts& link : facts.broken_links) {
    // A node that cannot store epochs refuses new members. Its disk is reported as the cause.
    if (bad_disks.contains(link.to)) continue;
    // A cut between sites breaks many links, and is reported once.
    if ((cut_off.contains(link.from) || cut_off.contains(link.to)) &&
        are_apart(*facts.epoch, link.from, link.to))
      continue;
    by_target[link.to].push_back(&link);
  }
  for (const auto& [target, links] : by_target) {
    const LinkFacts& first = *links.front();
    out.push_back({Level::degraded,
                   "link_broken",
                   senders_in_words(links) + " cannot reach node " + short_name(target) +
                       " on its peer port " + first.address +
                       (first.is_silent ? " (no answer)" : " (connections are refused or closed)") +
                       ", although that node is alive; requests use other owners, so do not stop "
                       "another node; check that firewalls and routes let TCP pass to this "
                       "address, and read the log of that node",
                   {}});
  }
}

}  // namespace coterie::admin
