#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/env/transport.h"
#include "base/env/uv_listener.h"
#include "base/env/uv_loop.h"
#include "base/limits.h"

namespace coterie {

namespace uv {
class Connections;
}

struct TransportCounters {
  std::uint64_t frames_in = 0;  // frames_in and frames_out include hellos
  std::uint64_t frames_out = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  /// System calls that wrote frames. frames_out / writes is the mean number of frames in a call.
  std::uint64_t writes = 0;
  /// Connections that were closed because the other side sent a frame that was malformed, too large
  /// or of an unknown kind.
  std::uint64_t frames_malformed = 0;
  /// Calls of send() that returned false.
  std::uint64_t sends_refused = 0;
  std::uint64_t dials = 0;
  /// Dials that ended without a hello from the other side.
  std::uint64_t dials_failed = 0;
  std::uint64_t adopted = 0;
};

/// A Transport over TCP with libuv; each loop has one. Received frame bodies are passed on without
/// a copy, and large frames are sent from the sender's own buffer. Handlers may dial, send, pause
/// and close from within their calls, also on the same connection, but must not destroy the
/// transport.
class UvTransport final : public Transport {
 public:
  struct Options {
    Duration connect_timeout = std::chrono::seconds(5);
    /// The longest time to wait for the other side's hello after connecting.
    Duration hello_timeout = std::chrono::seconds(5);
    std::size_t frame_bytes = limits::frame_bytes;  // the largest frame that is accepted
    // If more bytes than this wait to be sent, send() returns false.
    std::size_t queue_bytes = limits::peer_queue_bytes;
    /// Makes the TLS sessions for the connections that the transport dials. Null without TLS.
    std::shared_ptr<Tls> tls = {};
  };

  UvTransport(UvLoop& loop, TransportHandler& handler, const Options& options);
  UvTransport(UvLoop& loop, TransportHandler& handler) : UvTransport(loop, handler, Options{}) {}
  UvTransport(const UvTransport&) = delete;
  UvTransport& operator=(const UvTransport&) = delete;
  /// Closes all connections. The handler is not told of it.
  ~UvTransport() override;

  /// Takes over a socket from a listener and answers with `ours`. The handler's on_open() is called
  /// later, never from within this call. After it, the handler gets the frames that the listener
  /// has already read. Error: io if the socket cannot be used; it is then closed.
  [[nodiscard]] Result<ConnectionId> adopt(GreetedSocket socket, const wire::Hello& ours);

  /// If `to` is a name, it is resolved, and its addresses are tried in order.
  ConnectionId dial(const Address& to, const wire::Hello& ours) override;
  [[nodiscard]] bool send(ConnectionId connection, Bytes frame) override;
  /// Before it closes the connection, sends as many of the queued frames as the socket accepts at
  /// once.
  void close(ConnectionId connection) override;
  [[nodiscard]] std::size_t queued_bytes(ConnectionId connection) const override;
  void pause_reading(ConnectionId connection, bool paused) override;
  [[nodiscard]] Remote remote(ConnectionId connection) const override;
  void limit_frames(ConnectionId connection, std::size_t bytes) override;

  [[nodiscard]] const TransportCounters& counters() const;
  /// Connections that are open or being made.
  [[nodiscard]] std::size_t connections() const;

 private:
  std::unique_ptr<uv::Connections> impl_;
};

}  // namespace coterie
