#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "base/security_modes.h"
#include "node/accounts/anonymous_hosts.h"
#include "node/accounts/audit.h"
#include "node/accounts/password_checks.h"
#include "node/accounts/user_table.h"

namespace coterie::accounts {

/// The result of a successful log-in. It stays valid while the user still has this password.
struct Proof {
  std::string user = {};
  std::string password_hash = {};  ///< empty if the client has shown a certificate
};

struct Credentials {
  BytesView user;
  BytesView password;
};

/// The users as this node knows them, and the means to log in. All threads may use it.
class Accounts {
 public:
  using Changed = std::move_only_function<void(Result<void>)>;
  struct Parts {
    AccountsMode mode = AccountsMode::off;
    const Clock& clock;
    Audit& audit;
    PasswordChecks& passwords;
    std::function<void(Edit, Changed)> change;  ///< see Keeper::change()
  };

  explicit Accounts(Parts parts) : parts_(std::move(parts)) {}

  /// Returns null until the node has read the users from its file or from the system bucket.
  [[nodiscard]] std::shared_ptr<const UserTable> table() const;
  /// Grows with each publish(). It is cheap enough to be read for each request.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  void publish(UserTable table);

  /// Checks a password, and records a refusal in the audit log. Calls `done` within this call or on
  /// another thread. Errors: unauthenticated, overloaded, unavailable.
  void log_in(const Credentials& credentials, const Origin& origin,
              std::move_only_function<void(Result<Proof>)> done, bool may_wait = true);
  void change(Edit edit, Changed done) const { parts_.change(std::move(edit), std::move(done)); }

  [[nodiscard]] AccountsMode mode() const { return parts_.mode; }
  [[nodiscard]] Instant now() const { return parts_.clock.now(); }
  [[nodiscard]] Audit& audit() const { return parts_.audit; }
  [[nodiscard]] AnonymousHosts& anonymous() { return anonymous_; }

 private:
  const Parts parts_;
  AnonymousHosts anonymous_;
  mutable std::mutex mutex_;
  std::shared_ptr<const UserTable> table_;
  std::atomic<std::uint64_t> version_ = 0;
};

/// The error for a request that comes while Accounts::table() is null.
[[nodiscard]] Error users_unknown();
/// The error for a request about users in the mode `off`.
[[nodiscard]] Error accounts_off();

}  // namespace coterie::accounts
