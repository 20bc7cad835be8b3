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

/// Returns the name under which limits count an address. One machine may have a whole IPv6 network
/// of 64 bits, so that counts as one host.
[[nodiscard]] Bytes counted_host(const std::string& address);

/// Checks passwords on a thread of its own, one at a time. Hosts take turns. A password that was
/// right once is accepted again without argon2id. All threads may call check().
class PasswordChecks {
 public:
  struct Attempt {
    std::string host;
    std::string user;
    Bytes password;
    std::vector<std::string> hashes;  ///< empty if the user is unknown
    bool may_wait = true;             ///< if false, the attempt is refused instead of queued
  };
  /// Receives the stored hash that matches the password. Errors: unauthenticated, overloaded.
  using Done = std::move_only_function<void(Result<std::string>)>;

  explicit PasswordChecks(const Clock& clock) : clock_(clock) {}
  ~PasswordChecks() { stop(); }

  void start();
  /// Ends the thread. Waiting attempts get no answer.
  void stop();
  /// Calls `done` within this call, or later on any thread. `done` must not call check().
  void check(Attempt attempt, Done done);
  /// Does the next waiting check, if any. Returns true if the password was right. Tests call this
  /// instead of start().
  bool check_next();

 private:
  struct Job {
    Attempt attempt;
    Bytes print;  // the fingerprint of the password
    std::uint64_t turn = 0;
    std::vector<Done> waiting = {};
  };

  /// Returns the result if it is known at once. Otherwise queues the attempt together with `done`,
  /// and returns nullopt.
  [[nodiscard]] std::optional<Result<std::string>> decide(Attempt& attempt, Done& done);
  [[nodiscard]] bool enqueue(Attempt& attempt, const Bytes& print, Done& done);
  /// Refuses the last job of the host that has most, if it has more than `jobs`.
  [[nodiscard]] bool make_room(std::size_t jobs);
  [[nodiscard]] bool is_paused(const Attempt& attempt);
  void run();

  const Clock& clock_;
  const std::string secret_ = random_secret();
  std::mutex mutex_;
  std::condition_variable changed_;
  // The queued checks, sorted by Job::turn. The first check may already be running.
  std::list<Job> jobs_;
  // Caches correct passwords: maps a stored hash to the fingerprint() of its password.
  std::map<std::string, Bytes> proven_;
  // For each user, the hosts that have found the queue full in this second. They may not use
  // `proven_`, because its quick answers would let them try passwords at no cost.
  std::map<std::string, std::set<std::string>> paused_;
  Instant paused_until_;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace coterie::accounts
