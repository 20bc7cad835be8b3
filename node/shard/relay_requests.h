#pragma once

#include <functional>

#include "node/peers/connections.h"
#include "node/peers/peer_calls.h"
#include "node/shard/peer_requests.h"

namespace coterie {

struct RelayParts {
  NodeId self;
  Connections& connections;
  PeerCalls& calls;
  PeerRequests& requests;
  /// Returns false if the hint is not kept.
  std::function<bool(const wire::ReplicaWrite&, NodeId target)> leave_hint;
};

/// Passes a write from another site on to the owners in this site, and sends their answers back
/// (wire::Relay). Returns false if the frame is malformed, or does not come from a node.
[[nodiscard]] bool serve_relay(const RelayParts& parts, ConnectionId connection,
                               const wire::FrameHeader& header, BytesView body);

}  // namespace coterie
