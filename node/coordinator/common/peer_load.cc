#include "node/coordinator/common/peer_load.h"

#include "base/check.h"

namespace coterie::coordinator {

std::uint32_t& PeerLoad::count(NodeId peer) {
  std::vector<Peer>& list = peers_[list_of(peer)];
  for (Peer& known : list) {
    if (known.node == peer) return known.outstanding;
  }
  return list.emplace_back(Peer{.node = peer}).outstanding;
}

void PeerLoad::settled(NodeId peer) {
  std::uint32_t& outstanding = count(peer);
  check(outstanding > 0, "what is settled was sent");
  --outstanding;
}

std::uint32_t PeerLoad::outstanding(NodeId peer) const {
  for (const Peer& known : peers_[list_of(peer)]) {
    if (known.node == peer) return known.outstanding;
  }
  return 0;
}

}  // namespace coterie::coordinator
