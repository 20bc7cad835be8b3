#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/env/alarm.h"
#include "base/env/transport.h"
#include "base/limits/s3_limits.h"
#include "node/common/memory_plan.h"

namespace coterie::s3 {

/// Bounds the memory of a shard. Only a connection with a slot may hold blocks or a large document.
/// A holder that waits for its client may offer its slot to others.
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
    if (!holds(connection) && waiting_.empty() && make_room({})) grant(connection);
    if (holds(connection)) return then(true);
    waiting_.push_back({connection, clock_.now() + limits::s3_slot_wait, std::move(then)});
    alarm_.set(waiting_.front().until);
  }
  /// For a connection that has given its slot away. It waits without a limit, and never at the
  /// expense of a holder that has not had its turn.
  void request_again(ConnectionId connection, Then then) {
    returners_.insert(connection);
    returning_.push_back({connection, Instant::max(), std::move(then)});
    alarm_.set(Instant());
  }
  /// Says that the holder can do without its slot. If somebody needs that, `give_up` is called, and
  /// must drop the holder's blocks. Null takes the offer back.
  void offer(ConnectionId connection, std::function<void()> give_up) {
    const auto holder = holders_.find(connection);
    if (holder == holders_.end()) return;
    if (give_up && !waiting_.empty()) alarm_.set(Instant());
    holder->second.give_up = std::move(give_up);
  }
  /// Frees the connection's slot, or ends its wait.
  void release(ConnectionId connection) {
    if (holders_.erase(connection) != 0) {
      if (!waiting_.empty() || !returning_.empty()) alarm_.set(Instant());
    } else if (returners_.erase(connection) == 0) {
      std::erase_if(waiting_, [&](const Waiter& each) { return each.connection == connection; });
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
  struct Holder {
    Instant since;
    std::function<void()> give_up = {};
  };

  void grant(ConnectionId connection) { holders_[connection] = {clock_.now()}; }

  /// If no slot is free, takes the offered one that was held longest, but at least for `turn`.
  bool make_room(Duration turn) {
    if (holders_.size() < slots_) return true;
    const auto oldest = std::ranges::min_element(holders_, {}, [](const auto& each) {
      return each.second.give_up ? each.second.since : Instant::max();
    });
    if (!oldest->second.give_up || oldest->second.since + turn > clock_.now()) return false;
    holders_.extract(oldest).mapped().give_up();
    return true;
  }

  /// Returns false if the first new request must go on waiting, or if there is none.
  bool serve_new() {
    if (waiting_.empty()) return false;
    const bool is_granted = make_room({});
    if (!is_granted && clock_.now() < waiting_.front().until) return false;
    Waiter first = std::move(waiting_.front());
    waiting_.pop_front();
    if (is_granted) grant(first.connection);
    first.then(is_granted);
    return true;
  }

  bool serve_returning() {
    while (!returning_.empty() && !returners_.contains(returning_.front().connection)) {
      returning_.pop_front();
    }
    if (returning_.empty() || clock_.now() < next_return_) return false;
    if (!make_room(limits::s3_viewer_turn)) return false;
    // If the event loop was busy, resume up to four more downloads to catch up.
    next_return_ =
        std::max(next_return_, clock_.now() - 4 * limits::s3_viewer_gap) + limits::s3_viewer_gap;
    Waiter first = std::move(returning_.front());
    returning_.pop_front();
    returners_.erase(first.connection);
    grant(first.connection);
    first.then(true);
    return true;
  }

  /// The two queues take turns, so that neither starves.
  void serve() {
    for (bool goes_on = true; goes_on;) {
      is_turn_of_new_ = !is_turn_of_new_;
      goes_on =
          is_turn_of_new_ ? serve_new() || serve_returning() : serve_returning() || serve_new();
    }
    is_turn_of_new_ = !is_turn_of_new_;
    if (!waiting_.empty()) alarm_.set(waiting_.front().until);
    if (returning_.empty()) return;
    const Instant now = clock_.now();
    alarm_.set(now < next_return_ ? next_return_ : now + limits::s3_viewer_turn / 10);
  }

  const Clock& clock_;
  std::size_t slots_;
  std::size_t blocks_;
  std::map<ConnectionId, Holder> holders_;
  std::deque<Waiter> waiting_;
  std::deque<Waiter> returning_;      // may have connections that are closed
  std::set<ConnectionId> returners_;  // the others
  Instant next_return_ = Instant::min();
  bool is_turn_of_new_ = false;
  Alarm alarm_;
};

}  // namespace coterie::s3
