#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "node/accounts/visitor.h"
#include "node/redis/context.h"

namespace coterie::redis {

/// Lets one connection log in, and decides which commands it may use. A node without accounts makes
/// no such objects.
class Access : public std::enable_shared_from_this<Access> {
 public:
  using Loss = accounts::Visitor::Loss;

  /// `caller` must outlive this object.
  Access(Context& context, Caller& caller);

  /// Applies any changes of the user's account. Returns whether the connection has lost rights or
  /// its log-in since the last call.
  [[nodiscard]] Loss refresh();
  /// Returns the error for the client if it may not use the command, or else no text.
  [[nodiscard]] BytesView objection(const Command& command, Words words);
  /// Returns the permits for the selected database, or null if the user may do everything.
  [[nodiscard]] const std::shared_ptr<const Bytes>& permits();

  /// Executes AUTH, or HELLO with AUTH, and calls `done` in a later event. Returns false for other
  /// commands.
  [[nodiscard]] bool log_in(const Command& command, Words words, Done& done);
  void log_out();

  [[nodiscard]] accounts::Visitor& visitor() { return visitor_; }

 private:
  /// Returns the answer to a log-in. `hello` holds the other words of HELLO, or none for AUTH.
  [[nodiscard]] Bytes on_checked(const Result<accounts::Proof>& proof,
                                 const std::vector<Bytes>& hello);
  void on_user_changed();

  Context& context_;
  Caller& caller_;
  accounts::Visitor visitor_;
  Loss loss_ = Loss::nothing;
  std::shared_ptr<const Bytes> permits_;
  std::optional<std::size_t> permits_database_;  // nullopt if permits_ is out of date
};

}  // namespace coterie::redis
