#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/error.h"
#include "client/changes.h"
#include "client/options.h"

/// Locks in linearizable buckets. docs/guides/coordination.md explains what they promise.
namespace coterie::client {

struct LockOptions {
  /// How to reach the cluster. Each lock has a connection and a thread of its own.
  Options client{};
  /// The bucket of the lock's records. It must be linearizable.
  std::string bucket = "default";
  /// The name of the lock. It is the partition key of the lock's records.
  Bytes name{};
  /// Identifies the holder to other clients. It is stored as the value of the lock's record.
  Bytes holder{};
  /// If the holder dies, another process can take the lock after about this time. It must be at
  /// least a second and at most a day.
  std::chrono::milliseconds time_to_live{15'000};
  /// How long Lock::acquire() waits for the lock. Zero means try once, and nullopt means wait
  /// forever. To take over from a holder that has died, this must be longer than the time to live.
  std::optional<std::chrono::milliseconds> wait{};
  /// Warns the holder to stop the work that the lock protects. The lock's thread calls it at most
  /// once, in one of two cases:
  /// - The lock was not renewed for two thirds of its time to live. The holder has the remaining
  ///   third to stop its work.
  /// - Somebody else has taken the lock.
  ///
  /// The function must not release or destroy the lock.
  std::function<void(const Error& why)> on_losing{};
  /// Called when the lock is acquired, and after each renewal. Nobody else can take the lock before
  /// `until`, which is a time of CLOCK_BOOTTIME. Another process can use it to stop the work even
  /// if this process hangs. The function must not block, and must not release or destroy the lock.
  std::function<void(std::chrono::nanoseconds until)> on_held{};
};

/// A lock that this process holds. It is renewed in the background until release(), or until
/// renewals fail for too long.
class Lock final {
 public:
  /// Waits until the lock is free, and takes it. Errors: `condition_failed` if somebody else still
  /// holds the lock when LockOptions::wait has passed; `invalid_argument`, also if the key holds
  /// data that is not a lock; `unknown_bucket`; all errors of Client::connect().
  [[nodiscard]] static Result<Lock> acquire(LockOptions options);
  Lock(Lock&& other) noexcept;
  Lock& operator=(Lock&& other) noexcept;
  /// Releases the lock.
  ~Lock();

  /// Returns true as long as it is certain that nobody else holds the lock.
  [[nodiscard]] bool is_held() const;
  /// Returns the fencing token. It is greater than the tokens of all earlier holders.
  [[nodiscard]] std::uint64_t token() const;
  /// Returns a condition to add to a Batch that uses the lock's partition key. The batch is then
  /// applied only if this lock has not been released or taken by someone else. If every write
  /// includes this condition, former holders can no longer change the records.
  [[nodiscard]] Change guard() const;
  /// Stops renewing the lock and releases it. Fails with `condition_failed` if the lock was already
  /// lost. After any other error, the next holder has to wait until the time to live has passed.
  [[nodiscard]] Result<void> release();

 private:
  class Holder;
  explicit Lock(std::unique_ptr<Holder> holder);
  std::unique_ptr<Holder> holder_;
};

}  // namespace coterie::client
