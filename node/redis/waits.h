#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "node/redis/requests.h"

namespace coterie::redis {

/// Tells the blocked clients of a shard when a register has changed. They share one request for
/// each register, because a request that waits at the owner cannot be cancelled.
class Waits {
 public:
  using Register = std::pair<BucketId, Bytes>;  ///< the bucket and the partition key

  explicit Waits(Requests& requests) : requests_(requests) {}

  /// Clients with earlier tickets are woken first.
  [[nodiscard]] std::uint64_t next_ticket() { return ++last_number_; }
  /// Calls `wake` once, in a later event, when the register may have another revision than `seen`.
  void add(const Register& where, std::uint64_t ticket, std::uint64_t seen,
           std::function<void()> wake);
  void remove(const Register& where, std::uint64_t ticket);

 private:
  struct Waiter {
    std::uint64_t seen = 0;
    std::function<void()> wake;
  };
  struct Watch {
    std::uint64_t request = 0;  // the number of the latest request; earlier ones are ignored
    std::uint64_t seen = 0;     // the latest request waits for a revision above this one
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
