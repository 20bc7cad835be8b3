#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "node/service/local_client.h"

namespace coterie::redis {

/// Wakes clients that are blocked in a command such as BLPOP when their register changes. To learn
/// of the change, the shard asks the register's owner to watch it. Such a request cannot be
/// cancelled, so all clients that wait for the same register share one.
class Waits {
 public:
  using Register = std::pair<BucketId, Bytes>;  ///< the bucket and the partition key

  explicit Waits(service::LocalClient& requests) : requests_(requests) {}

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
    // The revision sent with that request. The owner replies when the register has a higher one.
    std::uint64_t seen = 0;
    std::map<std::uint64_t, Waiter> waiters;
  };

  void ask(const Register& where, Watch& watch, std::uint64_t seen);
  void on_answer(const Register& where, std::uint64_t request,
                 const Result<wire::ApplyReply>& reply);

  service::LocalClient& requests_;
  std::map<Register, Watch> watches_;
  std::uint64_t last_number_ = 0;
};

}  // namespace coterie::redis
