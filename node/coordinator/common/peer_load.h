#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "base/ids.h"

namespace coterie::coordinator {

/// Counts the unanswered requests to each peer.
class PeerLoad {
 public:
  void sent(NodeId peer) { ++count(peer); }
  void settled(NodeId peer);
  [[nodiscard]] std::uint32_t outstanding(NodeId peer) const;

 private:
  [[nodiscard]] std::uint32_t& count(NodeId peer);

  // The number of unanswered requests to each peer, sorted by node id. A search is fast, because a
  // cluster has few nodes.
  std::vector<std::pair<NodeId, std::uint32_t>> peers_;
};

}  // namespace coterie::coordinator
