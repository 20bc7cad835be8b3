#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>

#include "base/env/timers.h"
#include "base/env/transport.h"

namespace coterie {

/// Sends requests of the control loop to the gossip doors of other nodes. Each request gets one
/// answer or an error. There is one connection for each address. It is opened when it is needed and
/// closed when it is idle.
class Calls {
 public:
  struct Reply {
    wire::FrameHeader header;
    BytesView body;  // valid only during the callback
    NodeId from;     // the id of the node that answered
    RunId run;       // identifies the process that answered; each start has its own id
    // The feature bits of the node that answered (base/wire/feature_bits.h).
    std::uint64_t features = 0;
  };
  using Done = std::move_only_function<void(Result<Reply>)>;
  /// Makes the frame of a request with the given id.
  using MakeFrame = std::function<Bytes(std::uint64_t request_id)>;
  using MakeHello = std::function<wire::Hello()>;

  Calls(Timers& timers, MakeHello hello) : timers_(timers), hello_(std::move(hello)) {}
  ~Calls();
  void attach(Transport& transport) { transport_ = &transport; }

  /// Sends a request and calls `done` exactly once, asynchronously, with the other node's reply or
  /// error. If the request times out or the connection is lost, the error is `unavailable`.
  void call(const Address& to, const MakeFrame& make, Duration timeout, Done done);
  /// Raises the timeout of all later calls to at least `least`.
  void set_least_timeout(Duration least) { least_timeout_ = least; }
  /// Returns how long a call with this timeout waits.
  [[nodiscard]] Duration patience(Duration timeout) const {
    return std::max(timeout, least_timeout_);
  }

  /// Returns the id of the node at the address, or zero if there is no connection to it.
  [[nodiscard]] NodeId node_at(const Address& address) const;

  /// Call this when a connection has opened. Records which node is at the other end. Returns false
  /// if the connection does not belong to this object.
  bool on_open(ConnectionId connection, const wire::Hello& theirs);
  /// Forward transport events to on_frame() and on_closed(). They return false if the connection or
  /// the reply does not belong to this object.
  bool on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  bool on_closed(ConnectionId connection, const Error& why);

 private:
  struct Pending {
    ConnectionId connection;
    TimerId timer;
    Done done;
  };
  struct Link {
    ConnectionId connection;
    NodeId node;  // the id of the other node; zero until its hello arrives
    RunId run;
    std::uint64_t features = 0;
    std::size_t waiting = 0;
    unsigned unanswered = 0;  // how many requests have timed out since the last answer
    TimerId idle;
  };

  Link& link_to(const Address& to);
  [[nodiscard]] std::map<Address, Link>::iterator link_of(ConnectionId connection);
  void on_timeout(std::uint64_t request_id);
  void finish(std::uint64_t request_id, Result<Reply> reply);
  void now_idle(ConnectionId connection);

  Timers& timers_;
  MakeHello hello_;
  Transport* transport_ = nullptr;
  Duration least_timeout_{0};
  std::uint64_t next_request_ = 1;
  std::map<std::uint64_t, Pending> pending_;
  std::map<Address, Link> links_;
  std::map<ConnectionId, Address> addresses_;  // the key in links_ of each connection
};

}  // namespace coterie
