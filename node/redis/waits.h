#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "node/redis/requests.h"

namespace coterie::redis {

/// Wakes a shard's blocked clients when a register changes. All clients that wait for the same
/// register share one request to its owner, because such a request cannot be cancelled.
class Waits {
 public:
  using Register = std::pair<BucketId, Bytes>;  ///< the bucket and the partition key

  explicit Waits(Requests& requests) : requests_(requests) {}

  /// Returns a new ticket: a number that identifies a waiting client in add() and remove(). Clients
  /// with lower tickets are woken first.
  [[nodiscard]] std::uint64_t next_ticket() { return ++last_number_; }
  /// Calls `wake` once, from a later event, when the register's revision may differ from `seen`.
  void add(const Register& where, std::uint64_t ticket, std::uint64_t seen,
           std::function<void()> wake);
  void remove(const Register& where, std::uint64_t ticket);

 private:
  struct Waiter {
    std::uint64_t seen = 0;
    std::function<void()> wake;
  };
  struct Watch {
    // Identifies the latest request that asked the owner to watch the register. Replies to earlier
    // requests are ignored.
    std::uint64_t request = 0;
    // The owner was last asked to reply when the register's revision rises above this number.
    std::uint64_t seen = 0;
    std::map<std::uint64_t, Waiter> waiters;
  };

  void ask(const Register& where, Watch& watch, std::uint64_t seen);
  void on_answer(const Register& where, std::uint64_t request,
                 const Result<wire::ApplyReply>& reply);

  Requests& requests_;
  std::map<Register, Watch> watches_;
  std::uint64_t last_number_ = 0;
};

}  // namespace coterie::redis
