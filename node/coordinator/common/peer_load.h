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
/// gets of that turn go to the same peer, so that this *group* shares a packet.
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

  /// Call this before a read is planned. `began` identifies the turn. With nullopt, the read joins
  /// no group.
  void set_turn(std::optional<Instant> began) { turn_ = began; }
  /// Adds a get to the turn's group for this peer; call sent() too. Returns the size of the group,
  /// or 0 if the get is in none.
  std::uint32_t add_to_group(NodeId peer) {
    if (peer != leader_ && lead_ > 0) --lead_;
    if (!turn_) return 0;
    Peer& known = peers_[peer];
    known.gets = known.turn == turn_ ? known.gets + 1 : 1;
    known.turn = *turn_;
    if (known.gets > 1 && lead_ == 0) leader_ = peer;
    if (known.gets > 1 && peer == leader_ && lead_ < limits::grouped_gets) ++lead_;
    return known.gets <= limits::grouped_gets ? known.gets : 0;
  }
  /// A read should ask the peer with the lowest cost.
  [[nodiscard]] std::uint32_t read_cost(NodeId peer) const {
    const Peer known = peers_.get(peer);
    if (known.turn == turn_ && known.gets < limits::grouped_gets) {
      return 2 * (known.outstanding - std::min(known.outstanding, known.gets));
    }
    // If loads are equal, avoid the peer that has lately received more gets than the others. This
    // spreads bursts evenly, as long as each get asks only one peer.
    const std::uint32_t tie_break = turn_ && lead_ > 0 && peer == leader_ ? 1 : 0;
    return 2 * (known.outstanding + limits::grouping_backlog + 1) + tie_break;
  }

 private:
  struct Peer {
    std::uint32_t outstanding = 0;
    std::uint32_t gets = 0;  // in `turn`
    Instant turn = Instant::min();
  };

  IdMap<NodeId, Peer> peers_;
  std::optional<Instant> turn_;
  NodeId leader_;  // the peer that has lately received more gets than the others
  // Rises with each get that joins a group for `leader_`, up to limits::grouped_gets. Falls with
  // each get to another peer.
  std::uint32_t lead_ = 0;
};

}  // namespace coterie::coordinator
