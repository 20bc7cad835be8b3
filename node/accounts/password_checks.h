#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/env/clock.h"
#include "node/accounts/passwords.h"

namespace coterie::accounts {

/// Returns the host that `address` counts as for per-host limits. All addresses in an IPv6 /64
/// network count as one host, because a single machine may own them all.
[[nodiscard]] Bytes counted_host(const std::string& address);

/// Checks passwords one at a time on a background thread, serving client hosts round-robin. Correct
/// passwords are cached, so that later logins skip the slow argon2id hash. check() may be called
/// from any thread.
class PasswordChecks {
 public:
  struct Attempt {
    std::string host;
    std::string user;
    Bytes password;
    std::vector<std::string> hashes;  ///< the user's password hashes; empty for an unknown user
    /// Whether the attempt may be queued. If false, it is refused unless the password is cached.
    bool may_wait = true;
  };
  /// The callback for a password check. It receives the stored hash that matched the password.
  /// Errors: unauthenticated, overloaded.
  using Done = std::move_only_function<void(Result<std::string>)>;

  explicit PasswordChecks(const Clock& clock) : clock_(clock) {}
  ~PasswordChecks() { stop(); }

  void start();
  /// Stops the background thread. The callbacks of queued checks are never called.
  void stop();
  /// Checks a password. Calls `done` either before returning, or later from any thread. `done` must
  /// not call check().
  void check(Attempt attempt, Done done);
  /// Runs the next queued check, if any, and returns true if the password was correct. Tests call
  /// this directly instead of starting the thread.
  bool check_next();

 private:
  struct Job {
    Attempt attempt;
    Bytes print;  // a fast hash of the password, keyed with secret_
    std::uint64_t turn = 0;
    std::vector<Done> waiting = {};
  };

  /// Returns the result of the attempt if it is available immediately. Otherwise queues the attempt
  /// with its callback `done`, and returns nullopt.
  [[nodiscard]] std::optional<Result<std::string>> decide(Attempt& attempt, Done& done);
  [[nodiscard]] bool enqueue(Attempt& attempt, const Bytes& print, Done& done);
  /// Frees a place in the queue by rejecting the last job of the host with the most queued jobs.
  /// Returns false if no host has more than `jobs` jobs.
  [[nodiscard]] bool make_room(std::size_t jobs);
  [[nodiscard]] bool is_paused(const Attempt& attempt);
  void run();

  const Clock& clock_;
  const std::string secret_ = random_secret();
  std::mutex mutex_;
  std::condition_variable changed_;
  // The queued checks, sorted so that the client hosts take turns (Job::turn). The first check may
  // already be running.
  std::list<Job> jobs_;
  // Caches correct passwords: maps a stored hash to a fast keyed hash of its password.
  std::map<std::string, Bytes> proven_;
  // For each user, the hosts whose login could not be queued during the current second. These hosts
  // may not use the password cache (proven_). Otherwise they could try guesses against the cache at
  // full speed.
  std::map<std::string, std::set<std::string>> paused_;
  Instant paused_until_;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace coterie::accounts
