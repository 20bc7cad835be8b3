#pragma once

#include <optional>

#include "base/session/memory.h"
#include "client/session.h"

namespace coterie::client {

/// The part that a session has in one call.
class SessionUse {
 public:
  /// Returns the encoded floors for a request. A later attempt gets those of the first, because a
  /// node may answer it with the result of the first.
  [[nodiscard]] BytesView demand(const Session& session, const session::Scope& scope);
  /// Hands the receipt of the answer to the session. Errors: those of session::decode_receipt().
  [[nodiscard]] Result<void> note(BytesView receipt) const;

 private:
  Session session_;
  std::optional<session::Memory::Asked> asked_;
};

}  // namespace coterie::client
