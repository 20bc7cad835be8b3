#include "node/accounts/password_checks.h"

#include <arpa/inet.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits/account_limits.h"
#include "base/utf8.h"

namespace coterie::accounts {
namespace {

Result<std::string> too_many_log_ins() {
  return std::unexpected(Error{.code = ErrorCode::overloaded,
                               .message = "too many log-ins wait at this node; try again later",
                               .retry_after_ms = 1000});
}

}  // namespace

Bytes counted_host(const std::string& address) {
  Bytes bits(16, '\0');
  // Only IPv6 addresses are grouped by network. Return an IPv4 address unchanged, even in its IPv6
  // form, such as "::ffff:10.0.0.1".
  if (address.starts_with("::") || inet_pton(AF_INET6, address.c_str(), bits.data()) != 1)
    return address;
  return bits.substr(0, 8) + "/64";
}

void PasswordChecks::start() {
  thread_ = std::thread([this] { run(); });
}

void PasswordChecks::stop() {
  {
    const std::scoped_lock lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void PasswordChecks::check(Attempt attempt, Done done) {
  if (auto outcome = decide(attempt, done)) done(*std::move(outcome));
}

std::optional<Result<std::string>> PasswordChecks::decide(Attempt& attempt, Done& done) {
  const Bytes print = fingerprint(attempt.password, secret_);
  const Bytes bare_print = fingerprint(bare_line(attempt.password), secret_);
  const std::scoped_lock lock(mutex_);
  if (is_paused(attempt)) return too_many_log_ins();
  for (const std::string& hash : attempt.hashes) {
    const auto found = proven_.find(hash);
    if (found == proven_.end()) continue;
    if (found->second == print || found->second == bare_print) return Result<std::string>(hash);
  }
  if (attempt.may_wait && enqueue(attempt, print, done)) return std::nullopt;
  if (!attempt.hashes.empty()) paused_[attempt.user].insert(attempt.host);
  return too_many_log_ins();
}

bool PasswordChecks::is_paused(const Attempt& attempt) {
  if (const Instant now = clock_.now(); now >= paused_until_) {
    paused_.clear();
    paused_until_ = now + std::chrono::seconds(1);
  }
  const auto hosts = paused_.find(attempt.user);
  return hosts != paused_.end() && (hosts->second.contains(attempt.host) ||
                                    hosts->second.size() >= limits::paused_hosts_a_user);
}

bool PasswordChecks::enqueue(Attempt& attempt, const Bytes& print, Done& done) {
  std::size_t of_host = 0;
  std::uint64_t turn = jobs_.empty() ? 0 : jobs_.front().turn + 1;
  for (Job& job : jobs_) {
    if (job.print == print && job.attempt.user == attempt.user &&
        job.attempt.hashes == attempt.hashes && job.waiting.size() < limits::log_ins_a_check) {
      job.waiting.push_back(std::move(done));
      return true;
    }
    if (job.attempt.host != attempt.host) continue;
    ++of_host;
    turn = job.turn + 1;
  }
  if (of_host >= limits::password_checks_a_host ||
      (jobs_.size() >= limits::password_checks && !make_room(of_host + 1))) {
    return false;
  }
  const auto added = jobs_.insert(std::ranges::upper_bound(jobs_, turn, {}, &Job::turn),
                                  Job{.attempt = std::move(attempt), .print = print, .turn = turn});
  added->waiting.push_back(std::move(done));
  changed_.notify_all();
  return true;
}

bool PasswordChecks::make_room(std::size_t jobs) {
  std::map<BytesView, std::size_t> counts;
  auto last = jobs_.end();
  for (auto each = jobs_.begin(); each != jobs_.end(); ++each) {
    if (++counts[each->attempt.host] <= jobs) continue;
    ++jobs;
    last = each;
  }
  if (last == jobs_.end()) return false;
  if (!last->attempt.hashes.empty()) paused_[last->attempt.user].insert(last->attempt.host);
  for (Done& done : last->waiting) done(too_many_log_ins());
  jobs_.erase(last);
  return true;
}

bool PasswordChecks::check_next() {
  std::unique_lock lock(mutex_);
  if (jobs_.empty()) return false;
  Job& job = jobs_.front();
  lock.unlock();
  // Files and variables often add a byte-order mark or a line end to a password. The node removes
  // them, and not the client, because only the node can find out whether they belong to the stored
  // password.
  BytesView password = job.attempt.password;
  Result<std::string> hash = matching_hash(password, job.attempt.hashes);
  if (hash->empty() && bare_line(password) != password) {
    password = bare_line(password);
    hash = matching_hash(password, job.attempt.hashes);
  }
  lock.lock();
  if (hash->empty()) {
    hash = fail(ErrorCode::unauthenticated,
                "the user's name or the password is wrong, or the user is deleted or disabled");
  } else {
    if (proven_.size() >= 2 * limits::users * limits::passwords_a_user) proven_.clear();
    proven_[*hash] = fingerprint(password, secret_);
  }
  auto waiting = std::move(job.waiting);
  jobs_.pop_front();
  lock.unlock();
  for (Done& done : waiting) done(hash);
  return hash.has_value();
}

void PasswordChecks::run() {
  name_thread("passwords");
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return is_stopping_ || !jobs_.empty(); });
    if (is_stopping_) return;
    lock.unlock();
    const Instant began = clock_.now();
    const bool was_right = check_next();
    lock.lock();
    // After a wrong password, pause for as long as the check took. This limits password guessing to
    // half of one CPU core.
    if (!was_right) changed_.wait_for(lock, clock_.now() - began, [this] { return is_stopping_; });
  }
}

}  // namespace coterie::accounts
