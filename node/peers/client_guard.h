#pragma once

#include "base/env/transport.h"

namespace coterie {

/// Checks each frame from a client, and decides whether the shard may serve it. A node without user
/// accounts does not use this class.
class ClientGuard {
 public:
  virtual ~ClientGuard() = default;
  virtual void on_open(ConnectionId client) = 0;
  virtual void on_closed(ConnectionId client) = 0;
  /// Returns true if the shard should serve the frame. Otherwise the guard sends the reply itself.
  [[nodiscard]] virtual bool lets_pass(ConnectionId client, const wire::FrameHeader& header,
                                       BytesView body) = 0;
};

}  // namespace coterie
