#pragma once

#include <string>

#include "base/wire/codec.h"

namespace coterie::wire {

/// Encodes an error for another node, with the details that clients do not get.
[[nodiscard]] inline Bytes encode_peer_error(const Error& error, const Envelope& envelope) {
  return encode(ErrorReply{.code = error.code,
                           .retry_after_ms = error.retry_after_ms,
                           .message = error.message,
                           .generation = error.generation,
                           .epoch = error.epoch},
                envelope);
}

/// Returns the error in the body of another node's ErrorReply, or the reason why it is malformed.
[[nodiscard]] inline Error decode_peer_error(BytesView body) {
  const auto reply = decode<ErrorReply>(body);
  if (!reply) return reply.error();
  return {.code = reply->code,
          .message = std::string(reply->message),
          .retry_after_ms = reply->retry_after_ms,
          .generation = reply->generation,
          .epoch = reply->epoch};
}

}  // namespace coterie::wire
