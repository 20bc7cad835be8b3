#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/check.h"
#include "base/id_map.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/limits.h"

namespace coterie::coordinator {

/// Counts the unanswered requests to each peer, and tells which peer a read should ask. The first
/// get in a turn of the event loop goes to the peer with the fewest unanswered requests. The next
/// gets *follow* it, because they then share its packet.
class PeerLoad {
 public:
  void sent(NodeId peer) { ++peers_[peer].outstanding; }
  void settled(NodeId peer) {
    std::uint32_t& count = peers_[peer].outstanding;
    check(count > 0, "what is settled was sent");
    --count;
  }
  [[nodiscard]] std::uint32_t outstanding(NodeId peer) const {
    return peers_.get(peer).outstanding;
  }

  /// Call this before a read is planned. `began` identifies the turn. With nullopt, the read
  /// follows no other one.
  void set_turn(std::optional<Instant> began) { turn_ = began; }
  /// Notes that the turn's packet to this peer has a get; call sent() too. Returns true for every
  /// second get that follows, because an even split would have sent it to another peer.
  [[nodiscard]] bool sent_get(NodeId peer) {
    if (!turn_) return false;
    Peer& known = peers_[peer];
    known.gets = known.turn == turn_ ? known.gets + 1 : 1;
    known.turn = *turn_;
    if (known.gets > 1) last_followed_ = peer;
    return known.gets % 2 == 0 && known.gets <= limits::following_gets;
  }
  /// A read should ask the peer with the lowest cost.
  [[nodiscard]] std::uint32_t read_cost(NodeId peer) const {
    const Peer known = peers_.get(peer);
    if (known.turn == turn_ && known.gets < limits::following_gets) {
      return 2 * (known.outstanding - std::min(known.outstanding, known.gets));
    }
    // Peers with equal loads take turns, so that bursts of gets spread evenly.
    const std::uint32_t tie_break = peer == last_followed_ ? 1 : 0;
    return 2 * (known.outstanding + limits::following_backlog + 1) + tie_break;
  }

 private:
  struct Peer {
    std::uint32_t outstanding = 0;
    std::uint32_t gets = 0;  // in `turn`
    Instant turn = Instant::min();
  };

  IdMap<NodeId, Peer> peers_;
  std::optional<Instant> turn_;
  NodeId last_followed_;
};

}  // namespace coterie::coordinator
