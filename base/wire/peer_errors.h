#pragma once

#include "base/wire/codec.h"

namespace coterie::wire {

/// Encodes an error for another node, with the details that clients do not get.
[[nodiscard]] inline Bytes encode_peer_error(const Error& error, const Envelope& envelope) {
  ErrorReply reply = to_reply(error);
  reply.generation = error.generation;
  reply.epoch = error.epoch;
  return encode(reply, envelope);
}

/// Returns the error in the body of another node's ErrorReply, or the reason why it is malformed.
[[nodiscard]] inline Error decode_peer_error(BytesView body) {
  const auto reply = decode<ErrorReply>(body);
  return reply ? to_error(*reply) : reply.error();
}

}  // namespace coterie::wire
