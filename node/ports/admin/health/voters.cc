#include "node/ports/admin/health/voters.h"

#include <algorithm>
#include <string>

namespace coterie::admin {

void judge_voters(const Facts& facts, const Availability& now, std::vector<Problem>& out) {
  const auto voters = facts.epoch->voters();
  std::size_t away = 0;
  // Set if some voter is known to be running even though its gossip does not arrive. Such a voter
  // must not be treated as lost.
  bool runs_somewhere = false;
  std::string names;
  for (const MemberFacts& member : facts.members) {
    // Count a suspected node as alive for now. If it is really dead, gossip confirms that within
    // seconds.
    const bool answers = member.state == SeenState::alive || member.state == SeenState::suspect;
    if (answers || !std::ranges::binary_search(voters, member.node)) continue;
    ++away;
    runs_somewhere = runs_somewhere || member.silence.has_value();
    names += " " + short_name(member.node);
  }
  if (2 * away < voters.size()) return;
  out.push_back(
      {Level::degraded,
       "ring_frozen",
       "the ring cannot be changed: " + std::to_string(away) + " of its " +
           std::to_string(voters.size()) + " voters do not answer; " +
           (now.without_quorum == 0 ? "reads and writes still work; " : "") +
           (runs_somewhere
                ? "some of them run, but gossip does not reach them; see the other problems"
                : "start them again; if they are lost for good, run: cluster-admin force-lineage" +
                      names),
       {}});
}

}  // namespace coterie::admin
