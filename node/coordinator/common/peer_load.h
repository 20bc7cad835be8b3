#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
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
  struct Peer {
    NodeId node;
    std::uint32_t outstanding = 0;
  };
  static constexpr std::size_t lists = 64;

  [[nodiscard]] static std::size_t list_of(NodeId peer) { return (peer.high ^ peer.low) % lists; }
  [[nodiscard]] std::uint32_t& count(NodeId peer);

  // A hash table. Node ids are random, so most lists have at most one peer.
  std::array<std::vector<Peer>, lists> peers_;
};

}  // namespace coterie::coordinator
