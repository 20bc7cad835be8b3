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

/// Locks in linearizable buckets. docs/coordination.md explains what they promise.
namespace coterie::client {

struct LockOptions {
  /// How to reach the cluster. Each lock has a connection and a thread of its own.
  Options client{};
  /// The bucket of the lock's records. It must be linearizable.
  std::string bucket = "default";
  /// The name of the lock. It is the partition key of the lock's records.
  Bytes name{};
  /// A text that tells others who holds the lock. It is the value of the lock's record.
  Bytes holder{};
  /// If the holder dies, another process can take the lock after about this time. It must be at
  /// least a second and at most a day.
  std::chrono::milliseconds time_to_live{15'000};
  /// How long Lock::acquire() waits for the lock. If it is zero, acquire() tries only once. If it
  /// is nullopt, acquire() waits for ever. Only a waiter that waits longer than the time to live
  /// can take over from a holder that has died.
  std::optional<std::chrono::milliseconds> wait{};
  /// Warns the holder to stop the work that the lock protects. The lock's thread calls it at most
  /// once, in one of two cases:
  /// - The lock was not renewed for two thirds of its time to live. The last third is left to stop.
  /// - Somebody else has taken the lock.
  ///
  /// The function must not release or destroy the lock.
  std::function<void(const Error& why)> on_losing{};
};

/// A lock that this process holds. It is renewed in the background until release(), or until
/// renewals fail for too long.
class Lock final {
 public:
  /// Waits until the lock is free, and takes it. Errors: `condition_failed` if somebody else still
  /// holds the lock when LockOptions::wait has passed; `invalid_argument`; `unknown_bucket`; all
  /// errors of Client::connect().
  [[nodiscard]] static Result<Lock> acquire(LockOptions options);
  Lock(Lock&& other) noexcept;
  Lock& operator=(Lock&& other) noexcept;
  /// Releases the lock.
  ~Lock();

  /// Returns true as long as nobody else can have the lock.
  [[nodiscard]] bool is_held() const;
  /// Returns the fencing token. It is greater than the tokens of all earlier holders.
  [[nodiscard]] std::uint64_t token() const;
  /// Returns a step to add to a Batch with the lock's partition key. The batch is then applied only
  /// if this lock was not released and nobody else has taken it. If every write has this step,
  /// former holders cannot change the records any more.
  [[nodiscard]] Change guard() const;
  /// Stops the renewals and releases the lock. Errors: `condition_failed` if the lock had been lost
  /// before. After any other error, the next holder gets the lock only when the time to live has
  /// passed.
  [[nodiscard]] Result<void> release();

 private:
  class Holder;
  explicit Lock(std::unique_ptr<Holder> holder);
  std::unique_ptr<Holder> holder_;
};

}  // namespace coterie::client
