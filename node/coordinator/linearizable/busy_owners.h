#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/backoff.h"
#include "base/error.h"
#include "base/instant.h"
#include "node/registers/proposer.h"

namespace coterie::coordinator {

/// Keeps a round open for owners that are overloaded, while another owner is slow. The round asks
/// them again and again, and takes the vote that comes first. A new round would discard the slow
/// owner's vote, which it needs if the overload lasts. Waiting only for that vote would let the
/// slow owner delay the call, although an overload often ends within milliseconds.
class BusyOwners {
 public:
  /// Keeps a request for votes, so that it can be sent again.
  void begin(const registers::Orders& orders, Instant now) {
    orders_ =
        registers::Orders{.ask = orders.ask, .ballot = orders.ballot, .record = orders.record};
    asked_at_ = now;
    repeats_ = 0;
  }
  void end() {
    orders_.reset();
    busy_ = 0;
  }

  /// Returns true if the owner will be asked again at due(). Its error is then no refusal.
  [[nodiscard]] bool defers(std::size_t place, const Error& error) {
    if (!orders_ || error.code != ErrorCode::overloaded) return false;
    busy_ |= transition::Places{1} << place;
    return true;
  }
  [[nodiscard]] Instant due() const {
    constexpr Backoff backoff{std::chrono::milliseconds(1), std::chrono::milliseconds(64)};
    return busy_ == 0 ? Instant::max() : asked_at_ + backoff.doubled(repeats_);
  }
  /// Returns the owners that must get orders() now.
  [[nodiscard]] transition::Places take(Instant now) {
    asked_at_ = now;
    ++repeats_;
    return std::exchange(busy_, 0);
  }
  [[nodiscard]] const registers::Orders& orders() const { return *orders_; }

 private:
  std::optional<registers::Orders> orders_;
  transition::Places busy_ = 0;
  Instant asked_at_;
  std::uint32_t repeats_ = 0;
};

}  // namespace coterie::coordinator
