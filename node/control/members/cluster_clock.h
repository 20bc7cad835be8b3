#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/clock_bounds.h"
#include "base/instant.h"
#include "gossip/peer_clocks.h"

namespace coterie {

/// The result of comparing this node's wall clock with those of other nodes, for status output.
struct ClockStatus {
  /// How far this clock is ahead of the median of all clocks, including itself. Negative if it is
  /// behind.
  Duration ahead{0};
  /// How much this node subtracts from its wall clock when it makes timestamps. Zero if the clock
  /// is right, positive if it is too far ahead of the others, negative if it is too far behind.
  Duration clamped_by{0};
  /// Set if the clocks are split into two equally large groups, so that no majority says which time
  /// is right. The value is the gap between the groups, and always exceeds limits::max_clock_skew.
  std::optional<Duration> disputed_by;
  /// The offset of a peer's clock from this node's clock. `peers` is sorted by node id.
  struct Peer {
    NodeId node;
    Duration ahead{0};
    Duration error{0};
  };
  std::vector<Peer> peers;
};

/// Compares this node's wall clock with those of its peers (docs/architecture.md, Clocks).
///
/// The clock counts as correct if it is within limits::max_clock_skew of the median of all clocks.
/// The median includes this node's own clock, so three nodes agree on which clock is wrong. With an
/// even number of clocks, the median is the whole range between the two middle ones.
///
/// bounds() is the resulting range of acceptable times. It is not updated in two cases:
/// - The two middle clocks differ by more than limits::max_clock_skew, so there is no majority.
/// - No other node is reachable.
///
/// The bounds advance with the monotonic clock, so a jump of the wall clock is noticed at once.
/// This class does no I/O.
class ClusterClock {
 public:
  /// Recomputes the range within which the wall clock counts as correct, using this node's clock
  /// and those of its peers. If the range has moved by at least limits::clock_step, updates
  /// bounds() and returns true.
  bool judge(Instant now, WallTime wall, const std::vector<gossip::ClockReading>& peers);
  /// Returns the range within which the wall clock counts as correct, or nullopt before the first
  /// successful comparison with other clocks.
  [[nodiscard]] const std::optional<ClockBounds>& bounds() const { return bounds_; }

  [[nodiscard]] ClockStatus status(Instant now, WallTime wall,
                                   const std::vector<gossip::ClockReading>& peers) const;

 private:
  std::optional<ClockBounds> bounds_;
};

}  // namespace coterie
