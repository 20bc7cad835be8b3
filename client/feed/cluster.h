#pragma once

#include <chrono>
#include <cstdint>
#include <memory>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "client/core/call.h"
#include "ring/epoch.h"

namespace coterie::client {
class ClientCore;
}  // namespace coterie::client

namespace coterie::client::feed {

/// What a reader needs of the cluster. A client provides it, and so does the HTTP port of a node.
class Cluster {
 public:
  virtual ~Cluster() = default;
  [[nodiscard]] virtual const Clock& clock() const = 0;
  [[nodiscard]] virtual Timers& timers() const = 0;
  [[nodiscard]] virtual const Epoch& epoch() const = 0;
  /// Returns 0 if the number is unknown.
  [[nodiscard]] virtual std::uint16_t shards_of(NodeId node) const = 0;
  /// Returns the time that an ordinary call has.
  [[nodiscard]] virtual std::chrono::milliseconds deadline() const = 0;
  /// Says that the reader expects the epoch `wanted` or a newer one.
  virtual void seek_ring(EpochNumber wanted) = 0;
  virtual void send(FrameCall call, std::chrono::milliseconds patience) = 0;
};

/// `core` must outlive the result.
[[nodiscard]] std::unique_ptr<Cluster> cluster_of(ClientCore& core);

}  // namespace coterie::client::feed
