#pragma once

#include <cstdint>
#include <optional>

#include "base/clock_bounds.h"
#include "base/env/clock.h"
#include "gossip/gossip.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/cluster_clock.h"

namespace coterie {

/// Compares this node's clock with the other members' clocks, using the readings that gossip
/// collects.
class ClockWatch {
 public:
  ClockWatch(const Clock& clock, const gossip::Gossip& gossip, const EpochLog& epochs)
      : clock_(clock), gossip_(gossip), epochs_(epochs) {}

  /// Starts the wait for other nodes' clock readings, which ends after limits::clock_patience. Call
  /// this when the node starts talking to other nodes.
  void start() { started_ = clock_.now(); }
  /// Compares this node's clock with the other members' clocks, if gossip has new readings of them.
  /// Returns true if bounds() has changed.
  bool judge();

  /// Returns the range within which this node's clock is considered correct, or nullopt if no other
  /// node's clock is known.
  [[nodiscard]] std::optional<ClockBounds> bounds() const { return cluster_clock_.bounds(); }
  /// Returns true once this node's clock has been compared with other clocks, or no node answered
  /// within limits::clock_patience.
  [[nodiscard]] bool is_settled() const;
  [[nodiscard]] ClockStatus status() const;

 private:
  const Clock& clock_;
  const gossip::Gossip& gossip_;
  const EpochLog& epochs_;
  ClusterClock cluster_clock_;
  // The value of gossip_.clocks().revision() when the clocks were last compared. While it stays the
  // same, there are no new readings to compare.
  std::uint64_t judged_ = 0;
  Instant started_;
};

}  // namespace coterie
