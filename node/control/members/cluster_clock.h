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

/// Decides which time this node follows (docs/internals/replication.md, Clocks). The first rule
/// that applies counts:
/// 1. A majority of the members' clocks agrees within limits::max_clock_skew: their median.
/// 2. This node has known an agreed time since its start: that time, counted on.
/// 3. A peer knows an agreed time: that time.
/// 4. Other clocks are known: the earliest one that is not behind a time that has certainly passed.
///    Unless they are a majority, the node erases only by that time (ClockBounds::passed).
/// 5. Its own clock, which is then ClockTrust::unverified.
///
/// The bounds advance with the monotonic clock, so a jump of the wall clock is noticed at once.
/// This class does no I/O.
class ClusterClock {
 public:
  /// Notes the last agreed time of an earlier run. Call this before judge().
  void recall(Instant now, WallTime agreed);
  /// Recomputes the range within which the wall clock counts as correct. `members` is the number of
  /// clocks that have a vote, including this node's; 0 if it is unknown. Returns true if trust()
  /// has changed, or if bounds() has moved by at least limits::clock_step.
  bool judge(Instant now, WallTime wall, const std::vector<gossip::ClockReading>& peers,
             std::size_t members = 0);
  /// Ends ClockTrust::unverified without a reading, so that registers are served. The node's time
  /// still has no majority (ClockBounds::passed). Returns true if trust() has changed.
  bool give_up_check();

  /// Returns the range within which the wall clock counts as correct, or nullopt if there is
  /// nothing to compare it with.
  [[nodiscard]] const std::optional<ClockBounds>& bounds() const { return bounds_; }
  [[nodiscard]] ClockTrust trust() const { return trust_; }
  /// Returns the agreed time as an offset from the monotonic clock, if this node knows one.
  [[nodiscard]] std::optional<Duration> agreed() const { return agreed_; }

  [[nodiscard]] ClockStatus status(Instant now, WallTime wall,
                                   const std::vector<gossip::ClockReading>& peers) const;

 private:
  bool follow(const ClockBounds& time, ClockTrust trust);

  std::optional<ClockBounds> bounds_;
  ClockTrust trust_ = ClockTrust::unverified;
  // Offsets from the monotonic clock.
  std::optional<Duration> agreed_;
  std::optional<Duration> passed_;  // a time that had certainly passed at the start
};

}  // namespace coterie
