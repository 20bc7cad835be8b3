#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/env/transport.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/frame.h"
#include "base/wire/messages_registers.h"
#include "node/common/connection_load.h"
#include "node/service/owned_messages.h"

namespace coterie::service {

/// Identifies a client protocol. A protocol has the same id on every shard of a node.
using ProtocolId = Id<struct ProtocolTag, std::uint8_t>;

/// One client protocol on one shard. It reads requests from its connections, hands them to the
/// Service, and writes the answers.
class ClientProtocol {
 public:
  virtual ~ClientProtocol() = default;

  // These functions put a reply into the form in which the protocol's clients get it: encoded for a
  // socket, or typed. The shard that serves a request calls them. The client may be connected to
  // another shard, so the functions must not use a connection. If one returns an error, the client
  // gets that error as its answer.
  [[nodiscard]] virtual Result<Answer> to_answer(const wire::GetReply& reply) const = 0;
  [[nodiscard]] virtual Result<Answer> to_answer(const wire::PutReply& reply) const = 0;
  [[nodiscard]] virtual Result<Answer> to_answer(const wire::ScanReply& reply) const = 0;
  [[nodiscard]] virtual Result<Answer> to_answer(const wire::ApplyReply& reply) const = 0;
  [[nodiscard]] virtual Answer to_answer(const Error& error) const = 0;
  /// Converts an answer from another node into the form of this protocol. The answer is a frame
  /// of the native protocol.
  [[nodiscard]] virtual Answer translate(const wire::FrameHeader& header, BytesView body) const = 0;

  /// Sends an answer to the client, for its request `request_id`.
  virtual void send(ConnectionId connection, std::uint64_t request_id, Answer&& answer) = 0;
  /// Returns the number and size of the connection's requests in progress, or null if the
  /// connection has ended.
  [[nodiscard]] virtual ConnectionLoad* load(ConnectionId connection) = 0;
};

}  // namespace coterie::service
