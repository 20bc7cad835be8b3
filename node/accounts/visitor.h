#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "node/accounts/accounts.h"

namespace coterie::accounts {

/// Knows the user of one connection, and follows the changes of that user. Used by one thread.
class Visitor {
 public:
  /// Says what a connection has lost because its user's account was changed.
  enum class Loss : std::uint8_t { nothing, some_rights, log_in };

  /// `certificate_user` is the name in the client's verified certificate, or empty.
  Visitor(Accounts& accounts, Origin origin, std::string certificate_user);

  /// Applies any changes of the user's account. Call this before each request, and regularly while
  /// the connection is idle.
  [[nodiscard]] Loss refresh() { return is_up_to_date() ? Loss::nothing : look_up(); }
  [[nodiscard]] bool is_up_to_date() const { return version_ == accounts_.version(); }
  [[nodiscard]] Loss accept(Proof proof);
  /// Returns to the user of the certificate, or to no user.
  void log_out() { (void)accept({.user = certificate_user_}); }

  /// Returns null if the client must log in first. If the mode lets it go on without a log-in, the
  /// user has no name and all rights.
  [[nodiscard]] const User* user() const { return user_; }
  [[nodiscard]] bool is_logged_in() const { return user_ != nullptr && !user_->name.empty(); }
  /// The error for a request that needs a log-in.
  [[nodiscard]] Error must_log_in() const;
  [[nodiscard]] bool is_redis_bucket(std::string_view bucket) const {
    return table_ != nullptr && table_->redis_buckets.contains(bucket);
  }

  /// Counts a request that came while user() was null. Returns false if there were too many.
  [[nodiscard]] bool count_early_request() { return ++early_requests_ <= limits::log_in_requests; }
  /// Returns true if the client has not logged in within its time.
  [[nodiscard]] bool is_overdue() const { return user_ == nullptr && accounts_.now() >= due_; }
  /// Call this for each request except a log-in. It records clients that have not logged in, so
  /// that operators can find them.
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
  std::shared_ptr<const UserTable> table_;  // keeps user_ alive
  const User* user_ = nullptr;
  Instant due_;
  Instant next_note_ = Instant::min();
  unsigned early_requests_ = 0;
};

}  // namespace coterie::accounts
