#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/env/transport.h"
#include "base/env/uv/uv_listener.h"
#include "base/env/uv/uv_loop.h"
#include "base/limits.h"

namespace coterie {

class NetworkCut;

namespace uv {
class Connections;
}

struct TransportCounters {
  // The number of frames received. Like frames_out, it includes hellos.
  std::uint64_t frames_in = 0;
  std::uint64_t frames_out = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  /// The number of system calls that wrote frames. frames_out / writes is the mean number of frames
  /// per call.
  std::uint64_t writes = 0;
  /// Connections that were closed because the other side sent a frame that was malformed, too large
  /// or of an unknown kind.
  std::uint64_t frames_malformed = 0;
  /// The number of frames that send() refused, for example because the connection was gone or its
  /// queue was full.
  std::uint64_t sends_refused = 0;
  std::uint64_t dials = 0;
  /// The number of outgoing connection attempts that ended without a hello from the other side.
  std::uint64_t dials_failed = 0;
  std::uint64_t adopted = 0;
};

/// A Transport over TCP, built on libuv; each event loop has one. Received frame bodies reach the
/// handler without being copied, and large frames are sent from the caller's own buffer. A handler
/// callback may dial, send, pause and close, even on the connection that it was called for, but
/// must not destroy the transport.
class UvTransport final : public Transport {
 public:
  struct Options {
    Duration connect_timeout = std::chrono::seconds(5);
    /// The longest time to wait for the other side's hello after connecting.
    Duration hello_timeout = std::chrono::seconds(5);
    std::size_t frame_bytes = limits::frame_bytes;  // the maximum size of an incoming frame
    // send() returns false if more than this many bytes are already queued.
    std::size_t queue_bytes = limits::peer_queue_bytes;
    /// Makes the TLS sessions for the connections that the transport dials. Null without TLS.
    std::shared_ptr<Tls> tls = {};
    /// A dialled connection fails as soon as it would carry a byte across this cut. The other node
    /// does the same for the connections that it has dialled. Null outside of local clusters.
    std::shared_ptr<const NetworkCut> cut = {};
  };

  UvTransport(UvLoop& loop, TransportHandler& handler, const Options& options);
  UvTransport(UvLoop& loop, TransportHandler& handler) : UvTransport(loop, handler, Options{}) {}
  UvTransport(const UvTransport&) = delete;
  UvTransport& operator=(const UvTransport&) = delete;
  /// Closes all connections without notifying the handler.
  ~UvTransport() override;

  /// Takes over a socket from a listener and replies with the hello `ours`. The handler's on_open()
  /// is called later, never from within this call, followed by the frames that the listener has
  /// already read. If the socket is unusable, closes it and returns an `io` error.
  [[nodiscard]] Result<ConnectionId> adopt(GreetedSocket socket, const wire::Hello& ours);

  /// Opens a connection to `to`. If `to` has a host name, resolves the name and tries its addresses
  /// in order.
  ConnectionId dial(const Address& to, const wire::Hello& ours) override;
  [[nodiscard]] bool send(ConnectionId connection, Bytes&& frame) override;
  /// Sends as many queued frames as the socket accepts without blocking, then closes the
  /// connection.
  void close(ConnectionId connection) override;
  [[nodiscard]] std::size_t queued_bytes(ConnectionId connection) const override;
  [[nodiscard]] std::size_t arriving_bytes(ConnectionId connection) const override;
  void pause_reading(ConnectionId connection, bool paused) override;
  [[nodiscard]] Remote remote(ConnectionId connection) const override;
  void limit_frames(ConnectionId connection, std::size_t bytes) override;

  [[nodiscard]] const TransportCounters& counters() const;
  /// Returns the number of connections that are open or being established.
  [[nodiscard]] std::size_t connections() const;

 private:
  std::unique_ptr<uv::Connections> impl_;
};

}  // namespace coterie
