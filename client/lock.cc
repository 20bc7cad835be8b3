#include "client/lock.h"

#include <atomic>
#include <condition_variable>
#include <limits>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "base/env/posix/system.h"
#include "client/client.h"
#include "client/core/boot_clock.h"
#include "client/core/lock_rules.h"

namespace coterie::client {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

/// The maximum time that a single watch request waits for the lock to change.
constexpr milliseconds longest_watch = 10s;
constexpr milliseconds shortest_watch = 200ms;
/// The delay before retrying a failed request.
constexpr milliseconds pause_after_error = 100ms;

Result<void> check_lock(const LockOptions& options) {
  if (options.name.empty()) return fail(ErrorCode::invalid_argument, "a lock needs a name");
  if (options.time_to_live < lock_time_to_live_least ||
      options.time_to_live > lock_time_to_live_most) {
    return fail(ErrorCode::invalid_argument,
                "the time to live of a lock must be between a second and a day");
  }
  if (options.wait && (*options.wait < 0ms || *options.wait > limits::time_to_live_most)) {
    return fail(ErrorCode::invalid_argument,
                "the time to wait for a lock must be between zero and a century");
  }
  return {};
}

/// Returns the Batch that acquires the lock. The batch succeeds only if the lock's records still
/// have the revisions that `waiter` last saw.
Batch taking(const LockOptions& options, const Waiter& waiter, const Lease& lease) {
  const Bytes lease_key(lease_sort_key);
  return {
      .bucket = options.bucket,
      .partition_key = options.name,
      // The lock's records must never expire, even if the bucket has a default time to live.
      // Otherwise a node with a wrong clock could release the lock too early.
      .steps = {
          Change::put({}, options.holder).when(Condition::revision(waiter.lock_revision())),
          Change::put(lease_key, encode(lease)).when(Condition::revision(waiter.lease_revision())),
          Change::expire({}, 0ms), Change::expire(lease_key, 0ms)}};
}

Batch watching(const LockOptions& options, std::uint64_t after_revision) {
  return {.bucket = options.bucket,
          .partition_key = options.name,
          .steps = {Change::read({}), Change::read(Bytes(lease_sort_key))},
          .after_revision = after_revision};
}

struct Taken {
  std::uint64_t token = 0;
  Tenure tenure;
};

/// Acquires a lock: watches its records until it becomes available, then tries to take it.
class Acquisition {
 public:
  Acquisition(Client& client, const LockOptions& options)
      : client_(client),
        options_(options),
        lease_{.time_to_live = options.time_to_live, .id = random_bits()},
        waiter_(lease_),
        began_(time_since_boot()) {}

  [[nodiscard]] const Lease& lease() const { return lease_; }

  Result<Taken> run() {
    for (;;) {
      const Instant now = time_since_boot();
      const bool takes = waiter_.takes_at() <= now;
      const auto found =
          takes
              ? client_.apply(taking(options_, waiter_, lease_), {.deadline = deadline_of_taking()})
              : client_.apply(watching(options_, revision_), {.deadline = deadline_of_watch(now)});
      const Instant after = time_since_boot();
      if (!found) {
        if (!may_retry(found.error()) || is_over(after)) return std::unexpected(found.error());
        std::this_thread::sleep_for(pause_after_error);
      } else if (takes && found->is_applied) {
        const Tenure tenure(options_.time_to_live, now);
        if (after < tenure.warns_at()) return Taken{found->records[0].revision, tenure};
        // The request acquired the lock, but the reply came so late that another process may have
        // taken it over. Start again: if the lock is still ours, it is reacquired immediately.
        waiter_ = Waiter(lease_);
      } else {
        if (holds_other_data(found->records[0], found->records[1])) return not_a_lock();
        revision_ = found->revision;
        waiter_.on_seen(found->records[0], found->records[1], after);
        if (is_over(after) && waiter_.takes_at() > after) {
          return fail(
              ErrorCode::condition_failed,
              "the lock is held by \"" + found->records[0].value +
                  "\"; if this holder has died, wait longer than its time to live to take over");
        }
      }
    }
  }

 private:
  [[nodiscard]] bool is_over(Instant now) const {
    return options_.wait && now - began_ >= *options_.wait;
  }
  [[nodiscard]] milliseconds deadline_of_taking() const {
    return std::min(options_.time_to_live / 2, options_.client.deadline);
  }
  /// Returns the timeout for a request that watches the lock. The request returns when the lock
  /// changes, when its lease runs out, or when LockOptions::wait has elapsed.
  [[nodiscard]] milliseconds deadline_of_watch(Instant now) const {
    Duration time = waiter_.takes_at() - now;
    if (options_.wait) time = std::min<Duration>(time, *options_.wait - (now - began_));
    time =
        std::clamp<Duration>(time + limits::register_watch_margin, shortest_watch, longest_watch);
    return std::chrono::ceil<milliseconds>(time);
  }

  Client& client_;
  const LockOptions& options_;
  Lease lease_;
  Waiter waiter_;
  Instant began_;
  std::uint64_t revision_ = 0;  // the last known revision of the lock's register
};

}  // namespace

/// Keeps renewing a lock from a background thread.
class Lock::Holder {
 public:
  Holder(Client client, LockOptions options, const Lease& lease, const Taken& taken)
      : client_(std::move(client)),
        options_(std::move(options)),
        lease_(encode(lease)),
        token_(taken.token),
        tenure_(taken.tenure),
        ends_at_(taken.tenure.ends_at()),
        thread_([this] { run(); }) {}
  ~Holder() { (void)release(); }

  [[nodiscard]] bool is_held() const { return time_since_boot() < ends_at_.load(); }
  [[nodiscard]] std::uint64_t token() const { return token_; }

  Result<void> release() {
    if (!thread_.joinable()) return {};
    {
      const std::scoped_lock lock(mutex_);
      is_released_ = true;
    }
    released_.notify_one();
    thread_.join();
    ends_at_ = Instant::min();
    const Bytes lease_key(lease_sort_key);
    const auto removed = client_.apply(
        batch({Change::remove({}).when(Condition::revision(token_)), Change::remove(lease_key)}),
        {.deadline = std::min(options_.time_to_live / 3, options_.client.deadline)});
    if (!removed) return std::unexpected(removed.error());
    return removed->is_applied ? Result<void>() : std::unexpected(lost());
  }

 private:
  static Error lost() {
    return {.code = ErrorCode::condition_failed, .message = "somebody else has taken the lock"};
  }

  static Error paused() {
    return {
        .code = ErrorCode::expired,
        .message = "the lock was not renewed in time, because this process was stopped or slow"};
  }

  [[nodiscard]] Batch batch(std::vector<Change> steps) const {
    return {.bucket = options_.bucket, .partition_key = options_.name, .steps = std::move(steps)};
  }

  void run() {
    name_thread("lock");
    std::optional<Error> trouble;  // the reason why the lock is not renewed
    Instant next = tenure_.renews_at();
    while (!waits_for_release(next)) {
      const Instant now = time_since_boot();
      if (now >= tenure_.warns_at()) return give_up(trouble.value_or(paused()));
      auto renewed = renew(now);
      if (renewed) {
        trouble.reset();
        next = tenure_.renews_at();
        continue;
      }
      trouble = cause_of_loss(trouble, std::move(renewed.error()));
      if (trouble->code == ErrorCode::condition_failed) {
        ends_at_ = Instant::min();
        return give_up(*trouble);
      }
      next = time_since_boot() + pause_after_error;
    }
  }

  /// Waits until the lock is released or the deadline `until` passes. Returns true if the lock was
  /// released.
  bool waits_for_release(Instant until) {
    std::unique_lock lock(mutex_);
    // Wait at most a second at a time, because wait_for()'s clock stops while the machine is
    // suspended.
    while (!is_released_ && time_since_boot() < until) {
      released_.wait_for(lock, std::min<Duration>(until - time_since_boot(), 1s));
    }
    return is_released_;
  }

  Result<void> renew(Instant now) {
    const Bytes lease_key(lease_sort_key);
    const auto time = std::chrono::ceil<milliseconds>(tenure_.warns_at() - now);
    const auto written =
        client_.apply(batch({Change::read({}).when(Condition::revision(token_)),
                             Change::put(lease_key, lease_), Change::expire(lease_key, 0ms)}),
                      {.deadline = std::min(time, options_.client.deadline)});
    if (!written) return std::unexpected(written.error());
    if (!written->is_applied) return std::unexpected(lost());
    tenure_.on_renewed(now);
    ends_at_ = tenure_.ends_at();
    if (options_.on_held) options_.on_held(tenure_.ends_at().time_since_epoch());
    return {};
  }

  void give_up(const Error& why) {
    if (options_.on_losing) options_.on_losing(why);
  }

  Client client_;
  LockOptions options_;
  Bytes lease_;
  std::uint64_t token_;
  // The times at which the lock must be renewed and at which it ends. Used only by the renewal
  // thread.
  Tenure tenure_;
  std::atomic<Instant> ends_at_;  // when the lease ends and another process may take the lock
  std::mutex mutex_;
  std::condition_variable released_;
  bool is_released_ = false;
  std::thread thread_;
};

Lock::Lock(std::unique_ptr<Holder> holder) : holder_(std::move(holder)) {}
Lock::Lock(Lock&& other) noexcept = default;
Lock& Lock::operator=(Lock&& other) noexcept = default;
Lock::~Lock() = default;

Result<Lock> Lock::acquire(LockOptions options) {
  if (auto good = check_lock(options); !good) return std::unexpected(good.error());
  options.client.background_thread = false;
  // A renewal must succeed within a third of the lock's time to live. Use a short timeout per
  // attempt, to leave time to try another node if one does not respond.
  auto& attempt = options.client.retry.read_attempt;
  attempt = std::min(attempt, options.time_to_live / 15);
  auto client = Client::connect(options.client);
  if (!client) return std::unexpected(client.error());
  Acquisition acquisition(*client, options);
  const auto taken = acquisition.run();
  if (!taken) return std::unexpected(taken.error());
  if (options.on_held) options.on_held(taken->tenure.ends_at().time_since_epoch());
  return Lock(std::make_unique<Holder>(std::move(*client), std::move(options), acquisition.lease(),
                                       *taken));
}

bool Lock::is_held() const {
  return holder_ != nullptr && holder_->is_held();
}

std::uint64_t Lock::token() const {
  return holder_ == nullptr ? 0 : holder_->token();
}

Change Lock::guard() const {
  // A moved-from `Lock` holds no lock, so its condition must always fail. Ask for a revision that
  // no record can have. Revision 0 would not do, because it matches while the lock is free.
  constexpr auto never = std::numeric_limits<std::uint64_t>::max();
  return Change::read({}).when(Condition::revision(holder_ == nullptr ? never : token()));
}

Result<void> Lock::release() {
  return holder_ == nullptr ? Result<void>() : holder_->release();
}

}  // namespace coterie::client
