#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "base/bytes.h"
#include "base/env/transport.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/limits.h"
#include "base/wire/frame.h"

namespace coterie {

/// Holds a limited number of peer requests that refer to a configuration this node does not know
/// yet. They are served once the epoch with that configuration arrives. Used by one thread.
class WaitingRequests {
 public:
  struct Request {
    ConnectionId connection;
    wire::FrameHeader header;
    Bytes body;
    Instant came;
  };

  /// Drops expired requests from the front of the queue, then adds `request`. Returns false if the
  /// queue is full.
  [[nodiscard]] bool add(Request request);
  /// Removes all requests and returns them in order of arrival.
  [[nodiscard]] std::deque<Request> take();
  void on_closed(ConnectionId connection);
  [[nodiscard]] std::size_t size() const { return requests_.size(); }

 private:
  std::deque<Request> requests_;
  std::size_t bytes_ = 0;
};

}  // namespace coterie
