#pragma once

#include <cstdint>

#include "base/check.h"
#include "base/id_map.h"
#include "base/ids.h"

namespace coterie::coordinator {

/// Counts the unanswered requests to each peer.
class PeerLoad {
 public:
  void sent(NodeId peer) { ++outstanding_[peer]; }
  void settled(NodeId peer) {
    std::uint32_t& count = outstanding_[peer];
    check(count > 0, "what is settled was sent");
    --count;
  }
  [[nodiscard]] std::uint32_t outstanding(NodeId peer) const { return outstanding_.get(peer); }

 private:
  IdMap<NodeId, std::uint32_t> outstanding_;
};

}  // namespace coterie::coordinator
