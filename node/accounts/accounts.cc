#include "node/accounts/accounts.h"

#include <utility>

#include "base/limits/account_limits.h"

namespace coterie::accounts {

std::shared_ptr<const UserTable> Accounts::table() const {
  const std::scoped_lock lock(mutex_);
  return table_;
}

void Accounts::publish(UserTable table) {
  auto shared = std::make_shared<const UserTable>(std::move(table));
  const std::scoped_lock lock(mutex_);
  table_.swap(shared);
  ++version_;
}

void Accounts::set_mode(AccountsMode mode) {
  mode_ = mode;
  ++version_;
}

std::vector<Unconfirmed> Accounts::unconfirmed() const {
  const std::scoped_lock lock(mutex_);
  return unconfirmed_;
}

void Accounts::set_unconfirmed(std::vector<Unconfirmed> members) {
  const std::scoped_lock lock(mutex_);
  unconfirmed_ = std::move(members);
}

void Accounts::log_in(const Credentials& credentials, const Origin& origin,
                      std::move_only_function<void(Result<Proof>)> done, bool may_wait) {
  const auto users = table();
  if (users == nullptr) return done(std::unexpected(users_unknown()));
  const User* user = users->find(credentials.user);
  // Truncate the name and the password, but leave them too long to match. A password may come with
  // a byte-order mark and a line end.
  constexpr std::size_t password_kept = limits::password_bytes + 8;
  PasswordChecks::Attempt attempt{
      .host = counted_host(origin.from.host),
      .user = Bytes(credentials.user.substr(0, limits::user_name_bytes + 1)),
      .password = Bytes(credentials.password.substr(0, password_kept)),
      .may_wait = may_wait};
  if (user != nullptr && user->is_enabled) attempt.hashes = user->password_hashes;
  // An unknown user name is not logged, because it may be a password typed into the wrong field.
  const std::string known = user == nullptr ? "" : user->name;
  parts_.passwords.check(std::move(attempt), [this, known, origin, tell = std::move(done)](
                                                 const Result<std::string>& hash) mutable {
    if (hash) return tell(Proof{.user = known, .password_hash = *hash});
    audit().record_limited({.event = "log_in",
                            .user = known,
                            .origin = origin,
                            .details = {{"with", "password"}},
                            .result = std::string(name(hash.error().code))});
    tell(std::unexpected(hash.error()));
  });
}

Error users_unknown() {
  return {.code = ErrorCode::unavailable,
          .message =
              "this node does not know the users yet: it is starting, is not a member, or "
              "reaches too few nodes",
          .retry_after_ms = 500};
}

Error accounts_off() {
  return {.code = ErrorCode::refused,
          .message =
              "accounts are off at this node; set accounts.mode to \"required\", or for a "
              "cluster in use first to \"optional\", and restart the node"};
}

}  // namespace coterie::accounts
