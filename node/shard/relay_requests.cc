#include "node/shard/relay_requests.h"

#include <chrono>

#include "base/wire/peer_errors.h"

namespace coterie {

namespace {

void answer_for(Connections& connections, ConnectionId connection, const wire::Recipient& of,
                const Error* error, bool is_hinted) {
  Bytes refusal;
  if (error != nullptr) refusal = wire::encode_peer_error(*error, {}).substr(wire::header_bytes);
  connections.send(
      connection,
      wire::encode(wire::Relayed{.from = of.node, .is_hinted = is_hinted, .refusal = refusal},
                   {.request_id = of.request_id}));
}

void pass_on(const RelayParts& parts, ConnectionId connection, const wire::Recipient& to,
             const wire::ReplicaWrite& write, Duration patience) {
  const bool is_sent =
      !parts.calls.is_silent(to.node, write.scope.partition) &&
      parts.calls.ask<wire::ReplicaWriteReply>(
          to.node, write, patience,
          [&connections = parts.connections, connection,
           to](const Result<wire::ReplicaWriteReply>& reply) {
            answer_for(connections, connection, to, reply ? nullptr : &reply.error(), false);
          });
  if (is_sent) return;
  // With a hint here, the record need not cross the link again when the owner is back.
  const bool is_hinted = parts.leave_hint(write, to.node);
  const Error away{.code = ErrorCode::unavailable, .message = "an owner cannot be reached"};
  answer_for(parts.connections, connection, to, &away, is_hinted);
}

}  // namespace

bool serve_relay(const RelayParts& parts, ConnectionId connection, const wire::FrameHeader& header,
                 BytesView body) {
  if (parts.connections.peer(connection) == nullptr) return false;
  const auto relay = wire::decode<wire::Relay>(body);
  if (!relay) return false;
  const Bytes aligned(relay->write);
  const auto write = wire::decode<wire::ReplicaWrite>(aligned);
  if (!write) return false;
  for (const wire::Recipient& to : relay->recipients) {
    if (to.node != parts.self) {
      pass_on(parts, connection, to, *write, std::chrono::milliseconds(header.deadline_ms));
      continue;
    }
    // This write must not wait: a hint for another recipient is replayed from this node's copy.
    parts.requests.serve_at_once(connection,
                                 {.kind = wire::Kind::replica_write,
                                  .request_id = to.request_id,
                                  .deadline_ms = header.deadline_ms,
                                  .body_bytes = static_cast<std::uint32_t>(aligned.size())},
                                 aligned);
  }
  return true;
}

}  // namespace coterie
