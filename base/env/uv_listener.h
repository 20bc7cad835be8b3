#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>

#include "base/address.h"
#include "base/bytes.h"
#include "base/env/file_descriptor.h"
#include "base/env/hello.h"
#include "base/env/uv_loop.h"
#include "base/error.h"

namespace coterie {

class Tls;
class TlsSession;

/// An accepted socket whose other side has said hello. It belongs to no loop and may be passed
/// between threads. UvTransport::adopt() gives it to the loop that serves it.
struct GreetedSocket {
  FileDescriptor socket;
  OwnedHello theirs;
  /// Bytes that were read after the hello.
  Bytes leftover;
  Address from;
  std::shared_ptr<TlsSession> tls = {};  ///< null for a plain connection
};

/// Tells the other side why it is not served, with an error frame if that can be sent at once, and
/// closes the socket.
void refuse(GreetedSocket socket, const Error& why);

struct ListenerCounters {
  std::uint64_t accepted = 0;
  std::uint64_t greeted = 0;
  /// Connections whose first frame was not a readable hello.
  std::uint64_t malformed = 0;
  /// Connections that said no hello in time.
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

/// Listens on one TCP address: accepts connections, reads their hello and hands the sockets on. It
/// checks that the hello can be read, but not what it says. All methods are called on the loop's
/// thread.
class UvListener final {
 public:
  struct Options {
    Duration hello_timeout = std::chrono::seconds(5);
    /// The most connections that have not said hello yet. If there are more, the oldest of them is
    /// closed.
    std::size_t half_open = 1024;
    /// The largest hello frame that is accepted.
    std::size_t hello_bytes = 4096;
    int backlog = 512;
    /// Once the process has this many descriptors open, a new connection replaces one that has not
    /// said hello yet. If there is none, the new one is refused. The descriptors beyond this number
    /// are for files and other listeners.
    int descriptors = std::numeric_limits<int>::max();
    /// The pause after an accept() that failed.
    Duration accept_pause = std::chrono::milliseconds(100);
    /// For tests: called in place of accept() on the listening socket. Returns -1 and sets errno if
    /// it fails.
    int (*accept)(int socket) = nullptr;
    /// Encodes the reason why a connection is refused. Set it only for a protocol without a hello:
    /// the listener then hands sockets on as soon as it knows whether they use TLS.
    std::function<Bytes(const Error&)> foreign_refusal = {};
    /// Null without TLS. Otherwise the listener has one thread for handshakes, so that they do not
    /// delay the loop or other listeners. A handshake counts towards `hello_timeout`.
    std::shared_ptr<Tls> tls = {};
    /// True if TLS connections must show the certificate of a node.
    bool is_for_nodes = false;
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

  /// The address it listens on, with the port that was chosen.
  [[nodiscard]] const Address& address() const;
  [[nodiscard]] const ListenerCounters& counters() const;

 private:
  class Impl;
  explicit UvListener(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie
