#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "base/bytes.h"
#include "base/ids.h"
#include "gossip/packet.h"

namespace coterie::gossip {

/// Returns how many times a rumour is sent: factor * ceil(log10(members + 1)).
[[nodiscard]] std::uint32_t retransmit_limit(std::uint32_t factor, std::size_t members);

/// The news to spread: at most one rumour about each member. Rumours travel in every packet that
/// has room.
class RumourQueue {
 public:
  /// Adds a rumour about `subject`, replacing any earlier one. `message` must come from
  /// encode_message().
  void add(const NodeId& subject, Bytes message);
  void remove(const NodeId& subject);
  /// Adds as many rumours as fit into a packet for the node `reader`. The least often sent rumours
  /// go first, and among those the newest. A rumour leaves the queue once it has been sent `limit`
  /// times. Skips any rumour about `reader` itself, because Sender adds that one to the packet.
  void fill(EnvelopeWriter& packet, const NodeId& reader, std::uint32_t limit);

  [[nodiscard]] bool contains(const NodeId& subject) const { return rumours_.contains(subject); }
  [[nodiscard]] bool empty() const { return rumours_.empty(); }
  [[nodiscard]] std::size_t size() const { return rumours_.size(); }

 private:
  /// A rumour's place in the sending order: the least often sent first, and among those the newest.
  struct Turn {
    std::uint32_t sent = 0;
    std::uint64_t newness = 0;  // counts down with each added rumour, so newer ones sort first
    NodeId subject;

    auto operator<=>(const Turn&) const = default;
  };
  struct Rumour {
    Bytes message;
    Turn turn;
  };

  std::map<NodeId, Rumour> rumours_;
  std::set<Turn> turns_;
  std::uint64_t next_newness_ = ~std::uint64_t{0};
};

}  // namespace coterie::gossip
