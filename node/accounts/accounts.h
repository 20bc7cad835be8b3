#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/security_modes.h"
#include "node/accounts/anonymous_hosts.h"
#include "node/accounts/audit.h"
#include "node/accounts/password_checks.h"
#include "node/accounts/user_table.h"

namespace coterie::accounts {

/// The result of a successful login. It stays valid as long as the user keeps the password that was
/// used to log in.
struct Proof {
  std::string user = {};
  std::string password_hash = {};  ///< empty if the client logged in with a certificate
};

struct Credentials {
  BytesView user;
  BytesView password;
};

/// A member that has not confirmed that it has the last change of users.
struct Unconfirmed {
  NodeId node;
  /// True if the member runs, but has never confirmed a change. It then has an older release or
  /// `accounts.mode = "off"`.
  bool never_confirms = false;
};

/// Holds this node's view of the user accounts, and handles logins. Thread-safe.
class Accounts {
 public:
  using Changed = std::move_only_function<void(Result<void>)>;
  struct Parts {
    AccountsMode mode = AccountsMode::off;  ///< the mode at the start
    const Clock& clock;
    Audit& audit;
    PasswordChecks& passwords;
    std::function<void(Edit, Changed)> change;  ///< edits the users; see Keeper::change()
  };

  explicit Accounts(Parts parts) : parts_(std::move(parts)), mode_(parts_.mode) {}

  /// Returns the table of all users, or null until the node has read the users from its file or
  /// from the system bucket.
  [[nodiscard]] std::shared_ptr<const UserTable> table() const;
  /// Returns a counter that publish() and set_mode() increment. It is cheap enough to read on every
  /// request.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  void publish(UserTable table);
  /// Changes the mode, also for open connections. The ports of a node that has started with the
  /// mode `off` check no log-ins, so such a node must start again instead.
  void set_mode(AccountsMode mode);

  [[nodiscard]] std::vector<Unconfirmed> unconfirmed() const;
  void set_unconfirmed(std::vector<Unconfirmed> members);

  /// Checks a password, and records a failed login in the audit log. Calls `done` either before
  /// returning or on another thread. Errors: unauthenticated, overloaded, unavailable.
  void log_in(const Credentials& credentials, const Origin& origin,
              std::move_only_function<void(Result<Proof>)> done, bool may_wait = true);
  void change(Edit edit, Changed done) const { parts_.change(std::move(edit), std::move(done)); }

  [[nodiscard]] AccountsMode mode() const { return mode_; }
  [[nodiscard]] Instant now() const { return parts_.clock.now(); }
  [[nodiscard]] Audit& audit() const { return parts_.audit; }
  [[nodiscard]] AnonymousHosts& anonymous() { return anonymous_; }

 private:
  const Parts parts_;
  std::atomic<AccountsMode> mode_;
  AnonymousHosts anonymous_;
  mutable std::mutex mutex_;
  std::shared_ptr<const UserTable> table_;
  std::vector<Unconfirmed> unconfirmed_;
  std::atomic<std::uint64_t> version_ = 0;
};

/// Returns the error for a request that arrives before the users are loaded, that is, while
/// Accounts::table() is null.
[[nodiscard]] Error users_unknown();
/// Returns the error for a user-management request when accounts are disabled (AccountsMode::off).
[[nodiscard]] Error accounts_off();

}  // namespace coterie::accounts
