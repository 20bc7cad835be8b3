#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/env/byte_streams.h"
#include "base/env/posix/file_descriptor.h"
#include "base/env/uv/uv_listener.h"
#include "base/env/uv/uv_loop.h"

namespace coterie {

/// ByteStreams over TCP sockets. All methods are called on the loop's thread.
class UvByteStreams final : public ByteStreams {
 public:
  explicit UvByteStreams(UvLoop& loop);
  UvByteStreams(const UvByteStreams&) = delete;
  UvByteStreams& operator=(const UvByteStreams&) = delete;
  /// Closes all connections without notifying their handlers.
  ~UvByteStreams() override;

  /// Takes over an accepted socket. Unless the socket is broken, calls on_open() and then passes
  /// the handler the bytes that the listener has already read, both before returning.
  void adopt(GreetedSocket socket, ByteStreamHandler& handler);
  [[nodiscard]] std::size_t connections() const { return sockets_.size(); }

  void send(ConnectionId connection, Bytes bytes) override;
  [[nodiscard]] std::size_t queued_bytes(ConnectionId connection) const override;
  void set_reading(ConnectionId connection, bool is_reading) override;
  void close(ConnectionId connection) override;
  void abort(ConnectionId connection) override;

 private:
  class Socket;
  /// Returns the socket of the connection, or null if the connection has ended.
  [[nodiscard]] Socket* find(ConnectionId connection) const;

  UvLoop& loop_;
  std::unordered_map<ConnectionId, std::shared_ptr<Socket>> sockets_;
  std::uint64_t last_id_ = 0;
  std::vector<char> read_space_;
};

/// Sends a short final message if that is possible without blocking, then closes the socket.
void close_with(FileDescriptor socket, BytesView last_words);
/// Sends a short final message if that is possible without blocking, then closes the socket. The
/// message is encrypted if the socket uses TLS.
void close_with(GreetedSocket socket, BytesView last_words);
/// Returns the address of the other end of a socket, or an empty one if the connection has ended.
[[nodiscard]] Address remote_address(int socket);
/// Returns the address of this side of a connected socket.
[[nodiscard]] Address local_address(int socket);

}  // namespace coterie
