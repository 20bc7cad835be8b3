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
  /// This node's clock minus the time that it uses for timestamps. Positive if the clock is too far
  /// ahead of the others, negative if it is too far behind, and zero if it is right.
  Duration clamped_by{0};
  /// With an even number of clocks, two of them share the median. This is the difference between
  /// those two. It is set only if it exceeds limits::max_clock_skew; there is then no majority to
  /// tell which clock is right.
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
  /// Computes from this node's clock and the peers' readings the range within which the wall clock
  /// counts as correct. If the range has moved by limits::clock_step or more, stores it as bounds()
  /// and returns true.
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
