#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <set>
#include <utility>

#include "base/env/transport.h"
#include "base/s3_limits.h"
#include "node/common/alarm.h"
#include "node/common/memory_plan.h"

namespace coterie::s3 {

/// Bounds the memory of a shard. Only a connection with a slot may hold blocks or a large document.
class Slots {
 public:
  using Then = std::move_only_function<void(bool is_granted)>;

  Slots(const Clock& clock, Timers& timers, const MemoryPlan& memory)
      : clock_(clock),
        slots_(memory.s3_slots),
        blocks_(memory.s3_blocks),
        alarm_(clock, timers, [this] { serve(); }) {}

  /// Calls `then` when the connection has a slot, perhaps at once, or has waited too long.
  void request(ConnectionId connection, Then then) {
    if (!holds(connection) && waiting_.empty() && holders_.size() < slots_) {
      holders_.insert(connection);
    }
    if (holds(connection)) return then(true);
    waiting_.push_back({connection, clock_.now() + limits::s3_slot_wait, std::move(then)});
    alarm_.set(waiting_.front().until);
  }
  /// Frees the connection's slot, or ends its wait.
  void release(ConnectionId connection) {
    if (holders_.erase(connection) == 0) {
      std::erase_if(waiting_, [&](const Waiter& each) { return each.connection == connection; });
    } else if (!waiting_.empty()) {
      alarm_.set(Instant());
    }
  }
  [[nodiscard]] bool holds(ConnectionId connection) const { return holders_.contains(connection); }
  /// Returns how many blocks each holder may have in flight.
  [[nodiscard]] std::size_t window() const {
    const std::size_t share = blocks_ / std::max<std::size_t>(holders_.size(), 1);
    return std::clamp<std::size_t>(share, 1, limits::s3_blocks_a_request);
  }

 private:
  struct Waiter {
    ConnectionId connection;
    Instant until;
    Then then;
  };

  void serve() {
    while (!waiting_.empty()) {
      const bool is_granted = holders_.size() < slots_;
      if (!is_granted && clock_.now() < waiting_.front().until) {
        return alarm_.set(waiting_.front().until);
      }
      Waiter first = std::move(waiting_.front());
      waiting_.pop_front();
      if (is_granted) holders_.insert(first.connection);
      first.then(is_granted);
    }
  }

  const Clock& clock_;
  std::size_t slots_;
  std::size_t blocks_;
  std::set<ConnectionId> holders_;
  std::deque<Waiter> waiting_;
  Alarm alarm_;
};

}  // namespace coterie::s3
