#pragma once

#include "base/bytes.h"
#include "base/wire/codec.h"

namespace coterie::wire {

/// A client sends this after the hello, if the node has accounts_feature, and waits for the answer.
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
