#pragma once

#include <cstddef>
#include <cstdint>

#include "base/clock_bounds.h"
#include "base/env/clock.h"
#include "gossip/gossip.h"
#include "node/common/file_jobs.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/cluster_clock.h"

namespace coterie {

/// Compares this node's clock with the other members' clocks, using the readings that gossip
/// collects. Keeps the agreed time in the file "clock", as a lower bound for the next run.
class ClockWatch {
 public:
  struct Seams {
    const Clock& clock;
    FileJobs& files;
  };
  ClockWatch(const Seams& seams, const gossip::Gossip& gossip, const EpochLog& epochs)
      : seams_(seams), gossip_(gossip), epochs_(epochs) {}

  /// Reads the file. The node does without one that is missing or damaged.
  void open();
  /// Starts the wait for other nodes' clock readings, which ends after limits::clock_patience. Call
  /// this when the node starts talking to other nodes.
  void start() { started_ = seams_.clock.now(); }
  /// Compares this node's clock with the other members' clocks, if gossip has new readings of them
  /// or the members have changed. Returns true if the bounds or the trust have changed.
  bool judge();
  /// Call this if a member cannot tell its time over TCP. Once UDP has had its chance, this does
  /// ClusterClock::give_up_check(), and returns its result.
  bool give_up_check();

  [[nodiscard]] const ClusterClock& time() const { return cluster_clock_; }
  /// Returns true once this node knows an agreed time, or has waited for limits::clock_patience.
  [[nodiscard]] bool is_settled() const;
  [[nodiscard]] ClockStatus status() const;

 private:
  [[nodiscard]] std::size_t voting_clocks() const;
  void keep(Instant now);

  Seams seams_;
  const gossip::Gossip& gossip_;
  const EpochLog& epochs_;
  ClusterClock cluster_clock_;
  // The value of gossip_.clocks().revision() when the clocks were last compared. While it stays the
  // same, there are no new readings to compare.
  std::uint64_t judged_ = 0;
  std::size_t judged_clocks_ = 0;  // voting_clocks() at that time
  Instant started_;
  Instant first_refusal_ = Instant::max();
  Instant next_keep_ = Instant::min();  // Instant::max() while the file is being written
};

}  // namespace coterie
