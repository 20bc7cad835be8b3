#pragma once

#include "base/env/transport.h"

namespace coterie {

/// Decides which frames of clients a shard serves. A node without accounts has no guard.
class ClientGuard {
 public:
  virtual ~ClientGuard() = default;
  virtual void on_open(ConnectionId client) = 0;
  virtual void on_closed(ConnectionId client) = 0;
  /// Returns true if the shard shall serve the frame. Otherwise the guard answers it.
  [[nodiscard]] virtual bool lets_pass(ConnectionId client, const wire::FrameHeader& header,
                                       BytesView body) = 0;
};

}  // namespace coterie
