#include "node/control/members/gossip_news.h"

#include <string>

namespace coterie {

void GossipNews::take(const gossip::Event& event) {
  const auto& member = event.member;
  const std::string who = short_name(member.id) + " at " + member.address.text();
  switch (event.kind) {
    case gossip::EventKind::joined:
      return seams_.log.info("gossip", who + " is alive");
    case gossip::EventKind::updated:
      return;
    case gossip::EventKind::suspect:
      return seams_.log.info("gossip", who + " does not answer and may be dead");
    case gossip::EventKind::dead:
      return seams_.log.warn("gossip", who + " is dead");
    case gossip::EventKind::alive_again:
      return seams_.log.info("gossip", who + " is alive again");
    case gossip::EventKind::left:
      return seams_.log.info("gossip", who + " has stopped or left the cluster");
    case gossip::EventKind::forgotten:
      return seams_.log.info("gossip", who + " has been away for long and is forgotten");
    case gossip::EventKind::conflict:
      return report_conflict(member, who);
    case gossip::EventKind::elsewhere:
      return seams_.unheard_nodes.duplicate_ids().heard_of(member.address);
    case gossip::EventKind::epoch_ahead:
      return seams_.fetcher.fetch(member.address);
    case gossip::EventKind::epoch_differs:
      return seams_.log.error("gossip", who +
                                            " has a different epoch with the same number, so it "
                                            "does not belong to the same cluster history");
    case gossip::EventKind::stranger:
      return report_stranger(member.address);
  }
}

void GossipNews::report_conflict(const gossip::Member& member, const std::string& who) {
  if (member.id == self_) return seams_.unheard_nodes.duplicate_ids().met(member.address);
  seams_.log.warn("gossip",
                  who +
                      " has or had the same address as this node; if it still runs, give one of "
                      "the two another address (listen.gossip or advertise.gossip)");
}

/// Logs that a node uses a different cluster name or gossip key, unless SilentNodes has already
/// logged it. `address` is empty if that node made contact over TCP.
void GossipNews::report_stranger(const Address& address) const {
  const auto& silences = seams_.unheard_nodes.silent_nodes().known();
  const bool is_known = address.host.empty() ? !silences.empty() : silences.contains(address);
  if (is_known) return;
  seams_.log.warn("gossip",
                  "a node " + (address.host.empty() ? "" : "at " + address.text() + " ") +
                      "has another cluster.name or gossip_key and is ignored; if it belongs to "
                      "this cluster, set both to the same values as on the other nodes");
}

}  // namespace coterie
