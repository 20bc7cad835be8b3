#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/error.h"
#include "client/client.h"
#include "client/lock.h"

namespace coterie::client {

struct Leader {
  Bytes value{};  ///< the value that the leader has passed to campaign(), for example its address
  /// The fencing token. It is greater than the tokens of all earlier leaders.
  std::uint64_t token = 0;

  bool operator==(const Leader&) const = default;
};

/// Elects a single leader. Leadership is a lock whose holder publishes a value. All functions are
/// thread-safe.
class Election final {
 public:
  /// LockOptions::name is the name of the election. LockOptions::holder is overridden by the value
  /// passed to campaign().
  explicit Election(LockOptions options) : options_(std::move(options)) {}

  /// Waits until this process is the leader. It remains the leader as long as Lock::is_held() is
  /// true. Call Lock::release() to resign. Errors: those of Lock::acquire().
  [[nodiscard]] Result<Lock> campaign(Bytes value) const;
  /// Returns the leader, or nullopt if there is none. A leader that has died is still returned
  /// until the next one is elected. Fails with `invalid_argument` if the key holds other data.
  [[nodiscard]] Result<std::optional<Leader>> leader(Client& client) const;
  /// Waits for a leader whose fencing token differs from `known`, and returns that leader. Returns
  /// nullopt if the timeout `at_most` expires first. To follow leadership changes, pass 0 in the
  /// first call and the previous leader's token in each later call.
  [[nodiscard]] Result<std::optional<Leader>> next_leader(Client& client, std::uint64_t known,
                                                          std::chrono::milliseconds at_most) const;

 private:
  LockOptions options_;
};

}  // namespace coterie::client
