#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/env/byte_streams.h"
#include "base/env/posix/file_descriptor.h"
#include "base/env/uv/uv_listener.h"
#include "base/env/uv/uv_loop.h"
#include "base/log.h"

namespace coterie {

/// ByteStreams over TCP sockets. All methods are called on the loop's thread.
///
/// While the loop is frozen, clients may give up and repeat their requests at another node. If the
/// first copies ran afterwards, they would undo later writes. So after a freeze, this class aborts
/// the connections whose clients have hung up, and after a long freeze all connections. A proxy
/// keeps its connection open, so it also aborts those whose requests have waited for seconds,
/// unless the loop was only busy.
class UvByteStreams final : public ByteStreams {
 public:
  UvByteStreams(UvLoop& loop, Log& log);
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
  void limit_unsent(ConnectionId connection, std::size_t bytes) override;
  void set_reading(ConnectionId connection, bool is_reading) override;
  void close(ConnectionId connection) override;
  void abort(ConnectionId connection) override;

 private:
  class Socket;
  /// Returns the socket of the connection, or null if the connection has ended.
  [[nodiscard]] Socket* find(ConnectionId connection) const;
  void pulse();
  /// Notices a freeze. Returns true if one has just ended.
  bool look_for_freeze();
  void drop_after_freeze(Socket& socket);

  UvLoop& loop_;
  Log& log_;
  TimerId pulse_;
  Instant awake_at_;          // a recent time at which the loop ran
  Duration busy_time_;        // how long the thread had run or waited for a core, at the last pulse
  Duration stopped_for_{};    // the part of the last freeze in which the thread was not busy
  Instant wary_until_;        // requests from the last freeze may arrive until this time
  Duration untold_freeze_{};  // the length of that freeze, until the log has told of it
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
