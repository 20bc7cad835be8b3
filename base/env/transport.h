#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/frame.h"
#include "base/wire/messages.h"

namespace coterie {

/// Identifies a connection within its transport. Ids are never reused within a run. 0 means no
/// connection.
using ConnectionId = Id<struct ConnectionTag, std::uint64_t>;

/// Describes the other side of an accepted connection.
struct Remote {
  Address from{};
  bool is_encrypted = false;
  bool is_node = false;  ///< true if the other side presented a node certificate for this cluster
  /// The user name in the other side's verified certificate, if any.
  std::string certificate_user{};
};

/// Receives the events of one Transport's connections, always on its loop's thread.
class TransportHandler {
 public:
  virtual ~TransportHandler() = default;
  /// Called once both sides have exchanged hellos, for incoming and outgoing connections alike.
  /// Other frames may follow.
  virtual void on_open(ConnectionId connection, const wire::Hello& theirs) = 0;
  /// Called for each complete frame after the hello. `body` is 8-byte aligned and valid only during
  /// the call. It has not been validated yet; wire::decode() does that.
  virtual void on_frame(ConnectionId connection, const wire::FrameHeader& header,
                        BytesView body) = 0;
  /// Called when the connection is lost or cannot be established. Its queued frames are dropped,
  /// and no further callbacks follow for it. Not called if this side closed the connection with
  /// close().
  virtual void on_closed(ConnectionId connection, const Error& why) = 0;
};

/// Sends and receives frames on the connections of one event loop. The frames of a connection
/// arrive in order or not at all. Frames queued in the same turn of the loop are sent together. The
/// transport never reconnects by itself: the caller decides whether and when to do so.
class Transport {
 public:
  virtual ~Transport() = default;
  /// Starts connecting and returns immediately. Once connected, the transport sends `ours` and
  /// waits for the other side's hello. It then calls on_open(), or on_closed() on failure, but
  /// never from within dial(). Frames passed to send() are queued until on_open().
  virtual ConnectionId dial(const Address& to, const wire::Hello& ours) = 0;
  /// Queues one encoded frame. Returns false and queues nothing if the connection is closed, or if
  /// more than limits::peer_queue_bytes are waiting to be sent.
  [[nodiscard]] virtual bool send(ConnectionId connection, Bytes&& frame) = 0;
  virtual void close(ConnectionId connection) = 0;
  /// Returns the memory used by the frames in the connection's send queue. Frames that are sent
  /// together all count until the last of them has been sent.
  [[nodiscard]] virtual std::size_t queued_bytes(ConnectionId connection) const = 0;
  /// Returns how many bytes of the next frame have arrived.
  [[nodiscard]] virtual std::size_t arriving_bytes(ConnectionId /*connection*/) const { return 0; }
  /// Pauses or resumes reading from a connection. Admission control uses this to apply
  /// backpressure.
  virtual void pause_reading(ConnectionId connection, bool paused) = 0;
  /// Describes the other side of an accepted connection. Valid once on_open() is called.
  [[nodiscard]] virtual Remote remote(ConnectionId /*connection*/) const { return {}; }
  /// From now on, a received frame of more than `bytes` ends the connection.
  virtual void limit_frames(ConnectionId /*connection*/, std::size_t /*bytes*/) {}
};

}  // namespace coterie
