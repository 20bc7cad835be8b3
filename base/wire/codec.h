#pragma once

#include "base/wire/error_texts.h"
#include "base/wire/frame.h"
#include "base/wire/messages.h"
#include "base/wire/messages_accounts.h"
#include "base/wire/messages_changes.h"
#include "base/wire/messages_epochs.h"
#include "base/wire/messages_feed.h"
#include "base/wire/messages_indexes.h"
#include "base/wire/messages_marks.h"
#include "base/wire/messages_redis.h"
#include "base/wire/messages_registers.h"
#include "base/wire/messages_sites.h"
#include "base/wire/messages_snapshots.h"
#include "base/wire/snapshot_copies.h"

namespace coterie::wire {

/// The header fields of a frame that its sender chooses.
struct Envelope {
  std::uint64_t request_id = 0;
  std::uint32_t deadline_ms = 0;
};

/// Encodes a message as a whole frame, header and body. `T` is the struct of a table that has a
/// `kind` in the schema; other types do not link. encode() does not check limits, because the
/// receiver refuses a message that exceeds them. It only cuts the text of an error to
/// limits::error_message_bytes.
template <class T>
[[nodiscard]] Bytes encode(const T& message, const Envelope& envelope);

/// Encodes a message that is the body of several kinds of frame, such as PushPull.
template <class T>
[[nodiscard]] Bytes encode(const T& message, Kind kind, const Envelope& envelope);

// These two messages are neither requests nor replies, so they need no envelope.
[[nodiscard]] inline Bytes encode(const Hello& message) {
  return encode(message, Envelope{});
}
[[nodiscard]] inline Bytes encode(const GoAway& message) {
  return encode(message, Envelope{});
}

/// Verifies `body` and returns the message in it, which borrows from `body`. `body` must be aligned
/// to 8 bytes, or the process ends. Bodies from a transport and the bytes of a std::string are
/// aligned. Errors:
/// - corrupt: the body is malformed, lacks a required field, or has a value out of range;
/// - too_large: a key, value or list exceeds its limit;
/// - unsupported_version: a hello offers no protocol version that this build speaks.
template <class T>
[[nodiscard]] Result<T> decode(BytesView body);

/// Returns a reply that points into `error`. The reply lacks the details that only peers
/// get (peer_errors.h).
[[nodiscard]] inline ErrorReply to_reply(const Error& error) {
  return {.code = error.code,
          .retry_after_ms = error.retry_after_ms,
          .message = error.message,
          .reason = error.reason};
}

[[nodiscard]] inline Error to_error(const ErrorReply& reply) {
  const bool has_reason = reply.reason != ErrorReason::none;
  return {.code = reply.code,
          .message = std::string(reply.message),
          .retry_after_ms = reply.retry_after_ms,
          .generation = reply.generation,
          .epoch = reply.epoch,
          .reason = has_reason ? reply.reason : reason_in_text(reply.code, reply.message)};
}

}  // namespace coterie::wire
