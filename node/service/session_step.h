#pragma once

#include <type_traits>

#include "base/error.h"
#include "base/session/memory.h"
#include "base/wire/messages.h"

namespace coterie::service {

/// Sends a session's floors with one request to the owners, and gives the receipt back to it.
class SessionStep {
 public:
  /// `session` may be null. Otherwise it must live until the answer is taken.
  SessionStep(session::Memory* session, const session::Scope& scope)
      : session_(session),
        asked_(session == nullptr ? session::Memory::Asked() : session->ask(scope)) {}

  /// Returns the field `session` of the request.
  [[nodiscard]] BytesView demand() const { return asked_.demand; }
  /// Hands the receipt of an answer to the session. Returns the error of the answer or its receipt.
  template <class Reply>
  [[nodiscard]] Result<void> take(const Result<Reply>& reply) const {
    if (!reply) return std::unexpected(reply.error());
    if (session_ == nullptr) return {};
    const auto receipt = session::decode_receipt(reply->receipt);
    if (!receipt) {
      constexpr bool has_written =
          std::is_same_v<Reply, wire::PutReply> || std::is_same_v<Reply, wire::RemoveRangeReply>;
      return fail(has_written ? ErrorCode::unknown_outcome : receipt.error().code,
                  receipt.error().message);
    }
    session_->note(asked_, *receipt);
    return {};
  }

 private:
  session::Memory* session_;
  session::Memory::Asked asked_;
};

}  // namespace coterie::service
