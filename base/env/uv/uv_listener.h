#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>

#include "base/address.h"
#include "base/bytes.h"
#include "base/env/hello.h"
#include "base/env/posix/file_descriptor.h"
#include "base/env/uv/uv_loop.h"
#include "base/error.h"

namespace coterie {

class Tls;
class TlsSession;

/// An accepted socket whose hello has been received. It is not attached to an event loop, so it may
/// be passed between threads. UvTransport::adopt() attaches it to the loop that will serve it.
struct GreetedSocket {
  FileDescriptor socket;
  OwnedHello theirs;
  /// Bytes that were read after the hello.
  Bytes leftover;
  Address from;
  std::shared_ptr<TlsSession> tls = {};  ///< the connection's TLS state; null without TLS
};

/// Refuses a connection: sends `why` in an error frame, if that is possible without blocking, and
/// closes the socket.
void refuse(GreetedSocket socket, const Error& why);

struct ListenerCounters {
  std::uint64_t accepted = 0;
  std::uint64_t greeted = 0;
  /// Connections whose first frame was not a readable hello.
  std::uint64_t malformed = 0;
  /// Connections that timed out before sending a hello.
  std::uint64_t silent = 0;
  /// Connections that were closed before their hello, to make room for newer ones.
  std::uint64_t crowded_out = 0;
  /// Connections that the other side closed before its hello was complete.
  std::uint64_t gone = 0;
  /// Connections that were refused because nearly all descriptors were in use
  /// (Options::descriptors).
  std::uint64_t refused = 0;
  /// Calls of accept() that failed because the system lacked descriptors or memory.
  std::uint64_t failed = 0;
  int last_failure = 0;  // errno of the last accept() that failed
};

/// Listens on one TCP address. It accepts connections, reads each one's hello and passes the socket
/// to a callback. It checks only that the hello is well-formed. Call all methods on the loop's
/// thread.
class UvListener final {
 public:
  struct Options {
    Duration hello_timeout = std::chrono::seconds(5);
    /// The maximum number of connections that have not sent a hello yet. Above this limit, the
    /// oldest one is closed.
    std::size_t half_open = 1024;
    /// The largest hello frame that is accepted.
    std::size_t hello_bytes = 4096;
    int backlog = 512;
    /// Once the process has this many file descriptors open, a new connection evicts one that has
    /// not sent its hello yet. If there is no such connection, the new one is refused. This
    /// reserves the remaining descriptors for files and other listeners.
    int descriptors = std::numeric_limits<int>::max();
    /// The pause after an accept() that failed.
    Duration accept_pause = std::chrono::milliseconds(100);
    /// For tests: called in place of accept() on the listening socket. Returns -1 and sets errno if
    /// it fails.
    int (*accept)(int socket) = nullptr;
    /// Set this only for a protocol without a hello, such as Redis. It encodes the error for a
    /// refused connection in that protocol's format. Setting it also stops the listener from
    /// waiting for a hello: it hands over each socket as soon as it knows whether the socket uses
    /// TLS.
    std::function<Bytes(const Error&)> foreign_refusal = {};
    /// The TLS setup for accepted connections, or null without TLS. With TLS, the listener has one
    /// thread for handshakes, so that they do not delay the loop or other listeners. A handshake
    /// counts towards `hello_timeout`.
    std::shared_ptr<Tls> tls = {};
    /// True if the other side of a TLS connection must present a node certificate.
    bool is_for_nodes = false;
    /// The name of the port, for Tls::accept().
    std::string port = {};
  };
  using OnHello = std::move_only_function<void(GreetedSocket)>;

  /// Listens on `address`, which must be numeric. Port 0 stands for any free port. Errors: io,
  /// invalid_argument; their messages name the address and what to do. `on_hello` must not destroy
  /// the listener.
  [[nodiscard]] static Result<std::unique_ptr<UvListener>> listen(UvLoop& loop,
                                                                  const Address& address,
                                                                  OnHello on_hello,
                                                                  const Options& options);
  [[nodiscard]] static Result<std::unique_ptr<UvListener>> listen(UvLoop& loop,
                                                                  const Address& address,
                                                                  OnHello on_hello) {
    return listen(loop, address, std::move(on_hello), Options{});
  }
  UvListener(const UvListener&) = delete;
  UvListener& operator=(const UvListener&) = delete;
  /// Stops listening and closes the connections that have not said hello.
  ~UvListener();

  /// Accepts the connections that wait in the kernel's backlog, and stops listening. The clients of
  /// these connections may have sent requests already. Running TLS handshakes continue.
  void stop_listening();

  /// Returns the listening address. If port 0 was requested, the result has the actual port.
  [[nodiscard]] const Address& address() const;
  [[nodiscard]] const ListenerCounters& counters() const;

 private:
  class Impl;
  explicit UvListener(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie
