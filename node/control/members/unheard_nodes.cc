#include "node/control/members/unheard_nodes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "ring/transition/entries.h"

namespace coterie {

UnheardNodes::UnheardNodes(const Seams& seams, const Options& options)
    : members_(seams.members),
      gossip_(seams.gossip.gossip()),
      contacts_(options.contacts),
      questions_({.calls = seams.calls,
                  .epochs = seams.epochs,
                  .gossip = gossip_,
                  .seal = seams.gossip.seal()},
                 options.cluster_name, options.run),
      claims_({seams.clock, seams.timers, seams.members, questions_, seams.hello}),
      silent_nodes_({.timers = seams.timers,
                     .log = seams.log,
                     .calls = seams.calls,
                     .silent = [this] { return unheard(); },
                     .question = [this](auto id) { return questions_.seal_question(id); },
                     .on_answer = seams.on_answer}),
      duplicate_ids_({.clock = seams.clock,
                      .timers = seams.timers,
                      .log = seams.log,
                      .calls = seams.calls,
                      .introduction = [this](auto id) { return questions_.introduction(id); },
                      .on_copy = seams.on_copy},
                     {.node = members_.self(),
                      .run = options.run,
                      .door = gossip_.self().address,
                      .is_bound_there = options.is_bound_at_door}) {}

/// Returns the nodes from which gossip is expected but does not arrive. Gossip is expected from all
/// members or, before the first epoch, from the initial members and the seeds.
std::vector<SilentNodes::Door> UnheardNodes::unheard() const {
  std::set<Address> heard = {gossip_.self().address};
  for (const auto* member : gossip_.members()) {
    if (members_.is_heard(member->id)) heard.insert(member->address);
  }
  std::vector<SilentNodes::Door> out;
  const auto& epoch = members_.epoch();
  if (epoch == nullptr) {
    for (const Address& address : contacts_) {
      if (!heard.contains(address)) out.push_back({.address = address, .node = {}});
    }
  } else if (members_.is_member()) {
    for (const Member& member : epoch->members()) {
      const auto address = members_.address_of(member.id);
      if (!address || heard.contains(*address)) continue;
      if (transition::is_removed(*epoch, member.id)) continue;
      out.push_back({.address = *address, .node = member.id});
    }
  }
  std::ranges::sort(out, {}, &SilentNodes::Door::address);
  return out;
}

}  // namespace coterie
