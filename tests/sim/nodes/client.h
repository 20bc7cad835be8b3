#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/env/transport.h"
#include "base/wire/codec.h"
#include "tests/sim/env/clocks.h"
#include "tests/sim/env/transport.h"

namespace coterie::sim {

/// A host on which clients run. It sends their requests to nodes, and keeps one connection to each
/// door and shard. It does not know the ring, and never tries a request again.
class SimClient final : private TransportHandler {
 public:
  struct Door {
    Address address;
    ShardIndex shard;

    auto operator<=>(const Door&) const = default;
  };
  struct Reply {
    wire::FrameHeader header;
    BytesView body;  // valid only during the callback
  };
  /// Gets the reply or an error. The error is `closed` if the connection was lost. It is `expired`
  /// if no answer has come by the deadline, plus the slack.
  using Done = std::move_only_function<void(Result<Reply>)>;
  using MakeFrame = std::function<Bytes(const wire::Envelope&)>;

  SimClient(SimNetwork& network, NodeIndex index)
      : index_(index), timers_(network.world(), index), transport_(network, index, *this) {}
  SimClient(const SimClient&) = delete;
  SimClient& operator=(const SimClient&) = delete;
  ~SimClient() override = default;

  /// Sends a request. Calls `done` once, but only after this call has returned. Returns the
  /// connection that carries the request.
  ConnectionId call(const Door& door, const MakeFrame& make, Duration deadline, Duration slack,
                    Done done);
  /// Returns the connection to a door, or 0 if there is none. The connection may not be open yet.
  [[nodiscard]] ConnectionId connection_to(const Door& door) const;

  [[nodiscard]] NodeIndex index() const { return index_; }
  [[nodiscard]] std::uint64_t strays() const { return strays_; }

 private:
  struct Pending {
    ConnectionId connection;
    TimerId timer;
    Done done;
  };

  void finish(std::uint64_t id, Result<Reply> reply);
  void on_open(ConnectionId, const wire::Hello&) override {}
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) override;
  void on_closed(ConnectionId connection, const Error& why) override;

  NodeIndex index_;
  SimTimers timers_;
  std::map<Door, ConnectionId> connections_;
  std::map<std::uint64_t, Pending> pending_;
  std::uint64_t last_id_ = 0;
  std::uint64_t strays_ = 0;
  SimTransport transport_;
};

}  // namespace coterie::sim
