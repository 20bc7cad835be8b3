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
  std::string
      certificate_user{};  ///< the user that the client's verified certificate names, if any
};

/// Receives the events of a ByteStreams object, never from within one of that object's methods.
class ByteStreamHandler {
 public:
  virtual ~ByteStreamHandler() = default;
  virtual void on_open(ConnectionId connection, const StreamEnds& ends) = 0;
  /// The bytes are valid during the call.
  virtual void on_bytes(ConnectionId connection, BytesView bytes) = 0;
  /// Called when the other side has finished sending. It may still read.
  virtual void on_input_end(ConnectionId connection) = 0;
  /// Called when bytes that send() had to queue have been sent.
  virtual void on_sent(ConnectionId connection) = 0;
  /// The last event of every connection. It also follows close() and abort().
  virtual void on_closed(ConnectionId connection) = 0;
};

/// The accepted connections of one loop that carry plain bytes instead of frames. Calls for a
/// connection that has ended do nothing.
class ByteStreams {
 public:
  virtual ~ByteStreams() = default;
  /// Sends the bytes at once, and queues those that the socket does not take. The caller must limit
  /// the queue.
  virtual void send(ConnectionId connection, Bytes bytes) = 0;
  [[nodiscard]] virtual std::size_t queued_bytes(ConnectionId connection) const = 0;
  /// Pauses or resumes on_bytes().
  virtual void set_reading(ConnectionId connection, bool is_reading) = 0;
  /// Closes the connection once the other side has all bytes, or after some seconds.
  virtual void close(ConnectionId connection) = 0;
  /// Closes the connection and drops its queue.
  virtual void abort(ConnectionId connection) = 0;
};

}  // namespace coterie
