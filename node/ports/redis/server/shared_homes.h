#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <utility>

#include "base/instant.h"

namespace coterie::redis {

/// Remembers, by their hashes, the homes at which competing pipelines meet.
///
/// Only its home knows whether a request was executed. So a request of a pipeline normally runs at
/// the home of its first command, and a later key that fails cannot leave that command in doubt.
/// But rivals with different homes wait for each other's locks. So once they have met, they use the
/// best home among all their keys, as other transactions do, for as long as that home stays busy.
class SharedHomes {
 public:
  /// Notes a request with this best home. Returns true if it should run there.
  [[nodiscard]] bool use(std::uint64_t home, Instant now) {
    Slot& slot = slots_[home % slots_.size()];
    if (now < slot.until) {
      if (slot.home == home) slot.until = now + kept;
      return slot.home == home;
    }
    slot = {.home = home, .requests = slot.home == home ? slot.requests + 1 : 1};
    return false;
  }
  /// Notes the answer to a request for which use() has returned false.
  void note(std::uint64_t home, bool was_contested, Instant now) {
    Slot& slot = slots_[home % slots_.size()];
    const bool had_rival = slot.home == home && std::exchange(slot.requests, 0) > 1;
    if (had_rival || was_contested) slot = {.home = home, .until = now + kept};
  }

 private:
  static constexpr auto kept = std::chrono::seconds(1);
  struct Slot {
    std::uint64_t home = 0;
    std::uint64_t requests = 0;  // since the last answer
    Instant until = Instant::min();
  };

  std::array<Slot, 256> slots_{};
};

}  // namespace coterie::redis
