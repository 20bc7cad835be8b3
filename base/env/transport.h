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

/// The id of one connection of one transport. It is never used again within a run. 0 stands for no
/// connection.
using ConnectionId = Id<struct ConnectionTag, std::uint64_t>;

/// Describes the other side of an accepted connection.
struct Remote {
  Address from{};
  bool is_encrypted = false;
  bool is_node = false;  ///< true if the other side has shown a node certificate of this cluster
  /// The user that the other side's verified certificate names, if any.
  std::string certificate_user{};
};

/// Receives the events of one Transport's connections, always on its loop's thread.
class TransportHandler {
 public:
  virtual ~TransportHandler() = default;
  /// Both sides have said hello, so frames may follow. Also called for connections that this side
  /// dialled.
  virtual void on_open(ConnectionId connection, const wire::Hello& theirs) = 0;
  /// A complete frame has come after the hello. `body` is 8-byte aligned and valid only during the
  /// call. Nobody has checked its content yet; wire::decode() does that.
  virtual void on_frame(ConnectionId connection, const wire::FrameHeader& header,
                        BytesView body) = 0;
  /// The connection was lost or could not be made. Frames queued on it are lost. This is the last
  /// call for the connection. If this side closed the connection with close(), there is no such
  /// call.
  virtual void on_closed(ConnectionId connection, const Error& why) = 0;
};

/// The connections of one event loop, which carry frames. Frames of one connection arrive in order
/// or not at all. Frames that are queued in the same turn of the loop are sent together. If a
/// connection is lost, the transport does not dial again. The code that uses the transport decides
/// whether and when to do that.
class Transport {
 public:
  virtual ~Transport() = default;
  /// Begins to connect and returns at once. After connecting, the transport sends `ours` and
  /// expects a hello. Then it calls on_open(), or on_closed() on failure, but never from within
  /// dial(). Frames given to send() wait until on_open().
  virtual ConnectionId dial(const Address& to, const wire::Hello& ours) = 0;
  /// Queues one encoded frame. Returns false and queues nothing if the connection is gone, or if
  /// more than limits::peer_queue_bytes wait to be sent.
  [[nodiscard]] virtual bool send(ConnectionId connection, Bytes frame) = 0;
  virtual void close(ConnectionId connection) = 0;
  /// The memory that the connection needs for frames that send() has accepted. If several frames
  /// are sent together, all of them count until the last one has been sent.
  [[nodiscard]] virtual std::size_t queued_bytes(ConnectionId connection) const = 0;
  /// Stops or resumes reading from a connection. Admission control slows the other side down in
  /// this way.
  virtual void pause_reading(ConnectionId connection, bool paused) = 0;
  /// Describes the other side of an accepted connection. Valid once on_open() is called.
  [[nodiscard]] virtual Remote remote(ConnectionId /*connection*/) const { return {}; }
  /// From now on, a received frame of more than `bytes` ends the connection.
  virtual void limit_frames(ConnectionId /*connection*/, std::size_t /*bytes*/) {}
};

}  // namespace coterie
