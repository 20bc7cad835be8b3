#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <vector>

#include "base/limits.h"
#include "node/coordinator/common/parts.h"

namespace coterie::coordinator {

/// Chooses the owners that a read of a register asks at first. A majority is enough, and those that
/// have answered first in recent races are preferred.
class ReadPartners {
 public:
  /// Returns true if the next read should be a *race*, which asks all owners.
  [[nodiscard]] bool is_race() { return ++reads_ % limits::register_race_period == 0; }

  /// Returns the owners that a read need not ask. `unlikely` are those that may not answer.
  [[nodiscard]] transition::Places spare(const Owners& owners, transition::Places unlikely,
                                         const transition::PlaceQuorum& quorum) const {
    transition::Places late = 0;
    for (std::size_t place = 0; place < owners.count; ++place) {
      if (std::ranges::binary_search(late_, owners.nodes[place])) late |= 1U << place;
    }
    const transition::Places others = ((1U << owners.count) - 1) & ~(1U << owners.self);
    transition::Places spared = 0;
    for (const transition::Places kind : {unlikely, late, others}) {
      for (transition::Places left = kind & others & ~spared; left != 0;) {
        const transition::Places owner = std::bit_floor(left);
        if (quorum.is_reachable_without(spared | owner)) spared |= owner;
        left &= ~owner;
      }
    }
    return (unlikely & others & ~spared) == 0 ? spared : 0;
  }

  /// Notes how long a read has waited for its majority.
  void note_time(Duration took) { latency_.add(took); }
  /// `unheard` are the owners that had not answered when a race had its majority.
  void note_race(const Owners& owners, transition::Places unheard) {
    if (late_.size() >= limits::register_late_owners) late_.clear();
    for (std::size_t place = 0; place < owners.count; ++place) {
      const NodeId node = owners.nodes[place];
      std::erase(late_, node);
      if ((unheard >> place & 1) != 0) late_.insert(std::ranges::lower_bound(late_, node), node);
    }
  }

  /// Returns how long a read waits before it asks the spared owners too.
  [[nodiscard]] Duration patience() const {
    return std::max<Duration>(limits::register_hedge_least, 2 * latency_.p95());
  }

 private:
  std::vector<NodeId> late_;  // sorted
  LatencyTracker latency_;
  unsigned reads_ = 0;
};

}  // namespace coterie::coordinator
