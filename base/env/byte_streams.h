#pragma once

#include <cstddef>
#include <string>

#include "base/address.h"
#include "base/bytes.h"
#include "base/env/transport.h"

namespace coterie {

/// Describes the two ends of an accepted connection.
struct StreamEnds {
  Address theirs;
  Address ours;
  bool is_encrypted = false;
  std::string certificate_user{};  ///< the user named in the client's verified certificate, if any
};

/// The callbacks of a ByteStreams object. They are never invoked from inside a ByteStreams method.
class ByteStreamHandler {
 public:
  virtual ~ByteStreamHandler() = default;
  virtual void on_open(ConnectionId connection, const StreamEnds& ends) = 0;
  /// Called when data has arrived on the connection. `bytes` is valid only during the call.
  virtual void on_bytes(ConnectionId connection, BytesView bytes) = 0;
  /// Called when the other side has finished sending. That side may still read what this side
  /// sends.
  virtual void on_input_end(ConnectionId connection) = 0;
  /// Called when bytes that send() had to queue have been sent.
  virtual void on_sent(ConnectionId connection) = 0;
  /// The last event of every connection. It also follows close() and abort().
  virtual void on_closed(ConnectionId connection) = 0;
};

/// The connections that one event loop has accepted for protocols that use raw bytes instead of
/// frames. Calls on a closed connection do nothing.
class ByteStreams {
 public:
  virtual ~ByteStreams() = default;
  /// Sends as many bytes as the socket accepts right now, and queues the rest. The caller must keep
  /// the queue from growing too large.
  virtual void send(ConnectionId connection, Bytes bytes) = 0;
  [[nodiscard]] virtual std::size_t queued_bytes(ConnectionId connection) const = 0;
  /// Asks the kernel to accept only about so many bytes that it cannot send yet.
  virtual void limit_unsent(ConnectionId /*connection*/, std::size_t /*bytes*/) {}
  /// Pauses or resumes reading from the connection, and with it the on_bytes() callbacks.
  virtual void set_reading(ConnectionId connection, bool is_reading) = 0;
  /// Closes the connection once all queued bytes are delivered, or after a timeout of a few
  /// seconds.
  virtual void close(ConnectionId connection) = 0;
  /// Closes the connection immediately and discards any unsent bytes.
  virtual void abort(ConnectionId connection) = 0;
};

}  // namespace coterie
