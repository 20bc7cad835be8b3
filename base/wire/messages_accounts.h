#pragma once

#include "base/bytes.h"
#include "base/wire/codec.h"

namespace coterie::wire {

/// Logs a client in. If the node's hello announces accounts_feature, the client sends this message
/// next and waits for the reply.
struct LogIn {
  BytesView user;
  BytesView password;
};

struct LogInReply {};

[[nodiscard]] Bytes encode(const LogIn& message, const Envelope& envelope);
[[nodiscard]] Bytes encode(const LogInReply& message, const Envelope& envelope);
template <>
[[nodiscard]] Result<LogIn> decode(BytesView body);
template <>
[[nodiscard]] Result<LogInReply> decode(BytesView body);

}  // namespace coterie::wire
