#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "node/accounts/visitor.h"
#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Handles login for one connection, and decides which commands the connection may use. Not used if
/// the node has accounts turned off.
class Access : public std::enable_shared_from_this<Access> {
 public:
  using Loss = accounts::Visitor::Loss;

  /// `caller` must outlive this object.
  Access(Context& context, Caller& caller);

  /// Updates the connection's permissions if the user's account has changed. Returns what the
  /// connection has lost since the last call: nothing, some permissions, or its login.
  [[nodiscard]] Loss refresh();
  /// Returns an error message if the client may not use the command; otherwise an empty string.
  [[nodiscard]] BytesView objection(const Command& command, Words words);
  /// Returns the permits for the selected database, or null if the user may do everything.
  [[nodiscard]] const std::shared_ptr<const Bytes>& permits();

  /// Executes AUTH, or HELLO with AUTH, and calls `done` asynchronously. Returns false for other
  /// commands.
  [[nodiscard]] bool log_in(const Command& command, Words words, Done& done);
  void log_out();

  [[nodiscard]] accounts::Visitor& visitor() { return visitor_; }

 private:
  /// Builds the reply to a login once the credentials have been checked. `hello` holds the
  /// remaining arguments of a HELLO command, and is empty for AUTH.
  [[nodiscard]] Bytes on_checked(const Result<accounts::Proof>& proof,
                                 const std::vector<Bytes>& hello);
  void on_user_changed();

  Context& context_;
  Caller& caller_;
  accounts::Visitor visitor_;
  Loss loss_ = Loss::nothing;
  std::shared_ptr<const Bytes> permits_;
  // The Redis database that permits_ was computed for; nullopt if permits_ is out of date.
  std::optional<std::size_t> permits_database_;
  EpochNumber permits_epoch_;  // a later epoch may give that number to another bucket
};

}  // namespace coterie::redis
