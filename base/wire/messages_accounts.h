#pragma once

#include "base/bytes.h"

namespace coterie::wire {

/// Logs a client in. If the node's hello announces accounts_feature, the client sends this message
/// next and waits for the reply.
struct LogIn {
  BytesView user;
  BytesView password;
};

struct LogInReply {};

}  // namespace coterie::wire
