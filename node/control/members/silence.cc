#include "node/control/members/silence.h"

#include <cstddef>

namespace coterie {
namespace {

/// Formats the addresses as "a", "a and b", or "a, b and c".
std::string listed(const std::vector<std::string>& doors) {
  std::string out = doors.front();
  for (std::size_t i = 1; i < doors.size(); ++i) {
    out += (i + 1 == doors.size() ? " and " : ", ") + doors[i];
  }
  return out;
}

/// Returns the second half of an error message about nodes that do not answer: what is wrong and
/// how to fix it. The caller puts the nodes' addresses in front.
std::string verb_and_advice(Silence why, bool is_one) {
  const auto verb = [is_one](const char* word) { return word + std::string(is_one ? "s" : ""); };
  switch (why) {
    case Silence::other_key:
      return verb("use") + " another gossip_key; set the same cluster.gossip_key on all nodes";
    case Silence::other_cluster:
      return verb("belong") +
             " to another cluster; correct the address, or cluster.name on that node";
    case Silence::other_node:
      return verb("run") +
             " a node with another id than the member at this address; start the right node with "
             "its data directory, or use `cluster-admin replace`";
    case Silence::no_packets:
      break;
  }
  return verb("answer") +
         " over TCP, but not over UDP; open the gossip port for UDP in both directions";
}

}  // namespace

std::string words(Silence why, const std::vector<std::string>& doors) {
  return listed(doors) + " " + verb_and_advice(why, doors.size() == 1);
}

std::string words_after_door(Silence why) {
  return verb_and_advice(why, true);
}

}  // namespace coterie
