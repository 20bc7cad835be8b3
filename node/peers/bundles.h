#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "base/env/alarm.h"
#include "base/env/transport.h"

namespace coterie {

/// Collects the frames for nodes in other sites, and sends them as compressed bundles. Headers and
/// keys repeat from frame to frame, so even random values cross the link with little overhead. The
/// frames of a connection keep their order. Used by one thread.
class Bundles {
 public:
  Bundles(const Clock& clock, Timers& timers)
      : clock_(clock), alarm_(clock, timers, [this] { send_due(); }) {}

  void attach(Transport& transport) { transport_ = &transport; }
  void add(ConnectionId connection) { far_.try_emplace(connection); }
  void remove(ConnectionId connection) { far_.erase(connection); }
  [[nodiscard]] bool has(ConnectionId connection) const { return far_.contains(connection); }
  /// Call this for each frame that arrives. After an urgent write, votes are not held back.
  void on_frame(ConnectionId connection, wire::Kind kind);
  /// Like Transport::send(), for a connection that was added.
  [[nodiscard]] bool send(ConnectionId connection, Bytes frame);
  [[nodiscard]] std::uint64_t saved_bytes() const { return saved_bytes_; }

  using Take = std::function<void(const wire::FrameHeader&, BytesView body)>;
  /// Calls `take` for each frame of a bundle, up to the first malformed one.
  [[nodiscard]] static Result<void> open(BytesView body, const Take& take);

 private:
  struct Waiting {
    Bytes frames;
    std::size_t count = 0;
    Instant due = Instant::max();
    Instant hurried_until = Instant::min();  // a client may wait for the answer to a write
  };

  void send_due();
  [[nodiscard]] bool send_now(ConnectionId connection, Bytes frames, std::size_t count);
  void flush(ConnectionId connection, Waiting& waiting);

  const Clock& clock_;
  Alarm alarm_;
  Transport* transport_ = nullptr;
  std::map<ConnectionId, Waiting> far_;
  std::uint64_t saved_bytes_ = 0;
};

}  // namespace coterie
