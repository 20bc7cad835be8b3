#pragma once

#include <cstdint>

#include "base/id_map.h"
#include "base/ids.h"

namespace coterie::coordinator {

/// Counts the unanswered requests to each peer.
class PeerLoad {
 public:
  void sent(NodeId peer) { ++outstanding_[peer]; }
  void settled(NodeId peer);
  [[nodiscard]] std::uint32_t outstanding(NodeId peer) const { return outstanding_.get(peer); }

 private:
  IdMap<NodeId, std::uint32_t> outstanding_;
};

}  // namespace coterie::coordinator
