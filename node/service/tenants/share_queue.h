#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "base/instant.h"
#include "node/service/tenants/limits.h"

namespace coterie::tenants {

/// Holds the waiting requests of one tenant, and decides which of them is next. The requests of
/// clients and those of other nodes wait in separate lines. This class does no I/O.
class ShareQueue {
 public:
  enum class Whose : std::uint8_t { client, peer };
  struct Waiting {
    Instant since;
    Instant deadline;
    std::size_t bytes = 0;
    std::move_only_function<void()> begin;
  };

  [[nodiscard]] std::size_t size() const { return clients_.all.size() + peers_.all.size(); }
  [[nodiscard]] bool is_full(Whose whose, std::size_t bytes_most) const {
    const Line& line = whose == Whose::client ? clients_ : peers_;
    return line.all.size() >= limits::share_waiting_requests || line.bytes >= bytes_most;
  }
  void push(Whose whose, Waiting request) {
    Line& line = whose == Whose::client ? clients_ : peers_;
    line.bytes += request.bytes;
    line.all.push_back(std::move(request));
  }

  /// Returns when the next request may begin, if the tenant's share allows one at `due`. Work that
  /// cannot wait may use up the whole share, so each line moves on after limits::share_wait_most.
  [[nodiscard]] Instant next_start(Instant due) const {
    if (!peers_.all.empty())
      due = std::min(due, peers_.all.front().since + limits::share_wait_most);
    if (clients_.all.empty()) return due;
    const Instant since = std::max(clients_.all.front().since, client_began_);
    return std::min(due, since + limits::share_wait_most);
  }
  /// Returns true if the first request of a client has missed its deadline.
  [[nodiscard]] bool has_late(Instant now) const {
    return !clients_.all.empty() && clients_.all.front().deadline < now - limits::share_burst;
  }
  [[nodiscard]] Waiting take_late() { return clients_.take(); }
  /// The requests of other nodes go first, because their coordinators have already spent work on
  /// them. The queue must not be empty.
  [[nodiscard]] Waiting take_next(Instant now) {
    if (clients_.all.empty() ||
        (!peers_.all.empty() && peers_in_a_row_ < limits::share_peers_in_a_row)) {
      ++peers_in_a_row_;
      return peers_.take();
    }
    peers_in_a_row_ = 0;
    client_began_ = now;
    return clients_.take();
  }

 private:
  struct Line {
    std::deque<Waiting> all;
    std::size_t bytes = 0;

    Waiting take() {
      Waiting first = std::move(all.front());
      all.pop_front();
      bytes -= first.bytes;
      return first;
    }
  };

  Line clients_;
  Line peers_;
  Instant client_began_;  // when the last request of a client began
  unsigned peers_in_a_row_ = 0;
};

}  // namespace coterie::tenants
