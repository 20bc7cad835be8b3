#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/lifeline.h"
#include "node/accounts/visitor.h"
#include "node/ports/http/message.h"
#include "node/ports/rest/context.h"
#include "ring/bucket.h"

namespace coterie::rest {

/// Decides who sends the requests of one connection, and what they may do. Each request must bring
/// its own password, because a proxy may send those of several users over one connection.
class Guard {
 public:
  Guard(Context& context, const StreamEnds& ends);

  /// Keeps web pages out. Errors: forbidden.
  [[nodiscard]] Result<void> check_page(const http::Request& request);
  /// Refuses a password that has come in plain through a local proxy. Errors: forbidden.
  [[nodiscard]] Result<void> check_encryption(const http::Request& request) const;
  /// Returns true if the request is from the same user as the one before, or needs no log-in.
  /// Otherwise call log_in().
  [[nodiscard]] bool knows_sender(const http::Request& request);
  /// Calls `done` later, unless this object is destroyed first.
  void log_in(const http::Request& request,
              std::move_only_function<void(const Result<void>&)> done);

  /// Checks the rights that the user has now. An empty key stands for the whole bucket.
  [[nodiscard]] Result<void> may(accounts::Role role, const Bucket& bucket, BytesView key);
  /// Returns true if the user may read any key of the bucket.
  [[nodiscard]] bool sees(const Bucket& bucket) const;

  [[nodiscard]] bool has_user() const { return visitor_.user() != nullptr; }
  [[nodiscard]] accounts::Visitor& visitor() { return visitor_; }

 private:
  [[nodiscard]] Result<void> on_checked(const Result<accounts::Proof>& proof, std::string header);

  Context& context_;
  accounts::Visitor visitor_;
  bool is_encrypted_;
  std::string authorization_;  // the header with which visitor_ has logged in, if any
  std::optional<std::string> good_host_;
  Lifeline lifeline_;
};

}  // namespace coterie::rest
