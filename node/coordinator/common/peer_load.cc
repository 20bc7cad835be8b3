#include "node/coordinator/common/peer_load.h"

#include "base/check.h"

namespace coterie::coordinator {

void PeerLoad::settled(NodeId peer) {
  std::uint32_t& outstanding = outstanding_[peer];
  check(outstanding > 0, "what is settled was sent");
  --outstanding;
}

}  // namespace coterie::coordinator
