#pragma once

#include <utility>

#include "node/coordinator/linearizable/driver.h"

namespace coterie::coordinator {

/// Serves reads of a register that another owner usually coordinates (follower reads). It asks only
/// for digests, because other requests would disturb that owner. It dismisses reads that need more.
class GuestDriver final : public Driver {
 public:
  using Driver::Driver;

 private:
  void begin(const Now& now) override {
    round_end_ = shared_.next_request;
    if (!find_owners(0)) return;
    if (round_.flush().is_prepared()) return dismiss_all();
    shed_reads();
    if (callers().empty()) return close();
    auto own_copy = read_own_copy();
    if (!own_copy) return;
    if (!round_.has_own_copy()) return dismiss_all();
    follow(proposer_.begin(situation_of(*std::move(own_copy), now)), now);
  }

  void follow(Orders orders, const Now& now) override {
    while (deliver(orders, now)) {
      if (orders.ask != Ask::read) return dismiss_all();
      orders = round_.ask(orders, now.time);
    }
    if (!proposer_.is_idle()) return;
    round_.finish(now.time);
    // A call that its round has not answered waits for a lock or for other registers.
    if (callers().empty() || callers().front().request < round_end_) return dismiss_all();
    begin(now);
  }

  void after_deadline(const Now&) override {
    if (callers().empty()) close();
  }

  registers::RequestNumber round_end_ = 0;  // calls with lower numbers are in the current round
};

}  // namespace coterie::coordinator
