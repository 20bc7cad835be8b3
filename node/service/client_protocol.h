#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/env/transport.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/frame.h"
#include "base/wire/messages_registers.h"
#include "node/common/connection_load.h"
#include "node/service/owned_messages.h"
#include "node/service/request.h"

namespace coterie::service {

/// Identifies a client protocol. A protocol has the same id on every shard of a node.
using ProtocolId = Id<struct ProtocolTag, std::uint8_t>;

/// The origin, arrival time and deadline of a request. The service copies it whole when it passes
/// the request to another shard or starts it anew. If a new member must not travel along, reset it
/// in Service::pass_to() and Service::start_anew().
struct Call {
  ProtocolId protocol;
  ConnectionId connection;
  std::uint64_t request_id = 0;
  // The time allowed for the request, counted from its arrival. 0 stands for
  // limits::request_deadline_default.
  std::uint32_t deadline_ms = 0;
  std::size_t bytes = 0;  // the size of the request, for the limits of admission control
  Arrival arrived;
  /// If a follower read fails with not_owner, the caller must repeat it with Followers::none.
  Followers followers = Followers::none;
  /// If true, a forwarded put fails with unknown_outcome as soon as its owner is silent, because
  /// the caller can repeat it at another owner.
  bool is_repeatable = false;
  /// True if the caller runs in this node, so that it cannot choose another owner itself.
  bool is_from_port = false;
  /// If true, a put fails with not_owner instead of going to another node, because the caller could
  /// not repeat it safely afterwards.
  bool must_stay = false;
  /// True if the request comes straight from a user, so that it counts towards rate limits.
  bool is_metered = false;
  /// True if a rate limit has admitted an earlier attempt or step. Only the bytes count then.
  bool is_admitted = false;
};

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
