#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <set>
#include <utility>

#include "base/env/transport.h"
#include "node/common/alarm.h"

namespace coterie::redis {

/// While a shard's connections hold much memory, only a few of those with large commands may read.
/// The other commands wait in their sockets. Some must go on, because half a command frees nothing.
class InputTurns {
 public:
  /// A connection that holds less than this needs no turn.
  static constexpr std::size_t small_bytes = 32U << 10;

  /// `ask_again` is called from time to time for each connection in the queue.
  InputTurns(const Clock& clock, Timers& timers, std::function<void(ConnectionId)> ask_again)
      : clock_(clock), alarm_(clock, timers, [this, ask = std::move(ask_again)] {
          for (const ConnectionId id : std::deque(queue_)) ask(id);
        }) {}

  /// Queues the connection, if it is new. Returns true if it has a turn.
  [[nodiscard]] bool ask(ConnectionId id) {
    const Instant now = clock_.now();
    if (queued_.insert(id).second) queue_.push_back(id);
    if (now >= turn_end_) {
      queue_.push_back(queue_.front());
      queue_.pop_front();
      turn_end_ = Instant::max();
    }
    if (turn_end_ == Instant::max()) turn_end_ = now + turn_time;
    alarm_.set(now + look_pause);
    const auto end = queue_.begin() + std::min(std::ssize(queue_), readers);
    return std::find(queue_.begin(), end, id) != end;
  }

  void leave(ConnectionId id) {
    if (queued_.empty() || queued_.erase(id) == 0) return;
    if (queue_.front() == id) turn_end_ = Instant::max();
    std::erase(queue_, id);
  }

 private:
  static constexpr std::ptrdiff_t readers = 4;
  /// A slow client loses its turn after this time.
  static constexpr auto turn_time = std::chrono::milliseconds(500);
  static constexpr auto look_pause = std::chrono::milliseconds(5);

  const Clock& clock_;
  std::deque<ConnectionId> queue_;
  std::set<ConnectionId> queued_;
  Instant turn_end_ = Instant::max();
  Alarm alarm_;
};

}  // namespace coterie::redis
