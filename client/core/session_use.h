#pragma once

#include <optional>

#include "base/session/memory.h"
#include "client/session.h"

namespace coterie::client {

/// Sends a session's floors with one call, and gives the receipt back to the session.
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

struct Call;
/// Returns true if the call belongs to a session, or is a get with GetOptions::at_least.
[[nodiscard]] bool has_floors(const Call& call);
/// Returns the encoded floors for the call. The result is empty if it has no session.
[[nodiscard]] BytesView demand_of(Call& call, BucketId bucket);

}  // namespace coterie::client
