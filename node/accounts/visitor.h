#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "node/accounts/accounts.h"

namespace coterie::accounts {

/// Tracks which user is logged in on one connection, and picks up changes to that user's account.
/// Not thread-safe.
class Visitor {
 public:
  /// The access that a connection has lost because its user's account has changed.
  enum class Loss : std::uint8_t { nothing, some_rights, log_in };

  /// `certificate_user` is the name in the client's verified certificate, or empty.
  Visitor(Accounts& accounts, Origin origin, std::string certificate_user);

  /// Updates this connection's rights if the user's account has changed. Call this before each
  /// request, and periodically while the connection is idle.
  [[nodiscard]] Loss refresh() { return is_up_to_date() ? Loss::nothing : look_up(); }
  [[nodiscard]] bool is_up_to_date() const { return version_ == accounts_.version(); }
  [[nodiscard]] Loss accept(Proof proof);
  /// Reverts to the user named in the client's certificate, or to no user if there is no
  /// certificate.
  void log_out() { (void)accept({.user = certificate_user_}); }

  /// Returns the connection's user, or null if the client must log in first. If logging in is
  /// optional, an anonymous client gets a user with an empty name and all rights.
  [[nodiscard]] const User* user() const { return user_; }
  [[nodiscard]] bool is_logged_in() const { return user_ != nullptr && !user_->name.empty(); }
  /// Returns the error that tells the client to log in first. `means` says how it sends a password.
  [[nodiscard]] Error must_log_in(
      std::string_view means = "a user and a password (--user, --password-file)") const;
  [[nodiscard]] bool is_redis_bucket(std::string_view bucket) const {
    return table_ != nullptr && table_->redis_buckets.contains(bucket);
  }

  /// Counts a request from a client that still has to log in. Returns false once the client has
  /// sent too many such requests.
  [[nodiscard]] bool count_early_request() { return ++early_requests_ <= limits::log_in_requests; }
  /// Returns true if the client has missed its login deadline.
  [[nodiscard]] bool is_overdue() const { return user_ == nullptr && accounts_.now() >= due_; }
  /// If the client has not logged in, records that in the audit log at a limited rate, so that
  /// operators can find such clients. Call this for each request except a log-in.
  void note_request();

  [[nodiscard]] Accounts& accounts() const { return accounts_; }
  [[nodiscard]] const Origin& origin() const { return origin_; }

 private:
  Loss look_up();

  Accounts& accounts_;
  Origin origin_;
  std::string certificate_user_;
  Proof proof_;
  std::uint64_t version_ = 0;
  std::shared_ptr<const UserTable> table_;  // the table of users that user_ points into
  const User* user_ = nullptr;
  Instant due_;
  Instant next_note_ = Instant::min();
  unsigned early_requests_ = 0;
};

}  // namespace coterie::accounts
