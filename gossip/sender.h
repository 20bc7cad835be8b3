#pragma once

#include <initializer_list>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "gossip/core.h"
#include "gossip/outbox.h"
#include "gossip/packet.h"

namespace coterie::gossip {

/// Builds and sends gossip packets. A packet holds the caller's messages, followed by as many
/// rumours as fit. If this node does not consider the receiver alive, the packet says so first
/// (Lifeguard's buddy system, section IV-C).
class Sender {
 public:
  explicit Sender(Core& core) : core_(core) {}

  /// Sends the messages to the node `reader`, which does not have to be a known member.
  void send(const Address& to, const NodeId& reader, std::initializer_list<Message> messages,
            Outbox& out);
  /// Sends the messages to the node `reader`, together with the current state of `members`.
  void send_with(const Address& to, const NodeId& reader, const std::vector<NodeId>& members,
                 std::initializer_list<Message> messages, Outbox& out);
  /// Sends a packet that contains only rumours. Does nothing if there are no rumours to spread.
  void send_rumours(const Member& to, Outbox& out);
  /// Returns a message with all known members, ready for sending. This node's own entry comes
  /// first.
  [[nodiscard]] Bytes table(Instant now, EnvelopeKind kind);
  [[nodiscard]] Header header() const;

 private:
  void post(const Address& to, EnvelopeWriter& packet, Outbox& out);

  Core& core_;
};

}  // namespace coterie::gossip
