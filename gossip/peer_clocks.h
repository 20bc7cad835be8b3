#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"

namespace coterie::gossip {

/// A reading of another node's wall clock. It is stored as the difference to this process's
/// monotonic clock, which nobody can set: when the monotonic clock shows `t`, the other node's wall
/// clock shows `t + base`. This can be wrong by at most `error`.
struct ClockReading {
  NodeId node;
  Duration base{0};
  Duration error{0};
};

/// The wall clocks of other nodes, read from the answers to pings (Cristian 1989, "Probabilistic
/// clock synchronization"). The other node read its clock between the ping and the answer, so a new
/// reading's error is at most half of the round trip.
///
/// The error grows as the reading ages. Above limits::clock_error_most, the reading is ignored. If
/// several readings of a clock agree, the most exact one is kept. Readings stay valid when their
/// node dies.
class PeerClocks {
 public:
  /// Notes that a ping was sent. If the same ping is sent again, the time of the first one counts.
  void asked(Instant now, std::uint32_t sequence, const NodeId& node);
  /// Notes the wall clock that came with the answer to a ping. Ignores it if no such ping is known,
  /// or if the clock shows a time after the year 2223.
  void heard(Instant now, std::uint32_t sequence, const NodeId& node, std::uint64_t wall_ms);
  void forget(const NodeId& node);

  /// Returns the readings of other nodes' clocks that are still exact enough, ordered by node id.
  /// Their error bounds are computed for `now`.
  [[nodiscard]] std::vector<ClockReading> readings(Instant now) const;
  /// Returns a number that changes whenever a reading changes.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  struct Asked {
    std::uint32_t sequence = 0;
    NodeId node;
    Instant when;
  };
  struct Kept {
    Duration base{0};
    Duration error{0};
    Instant when;
  };
  static Duration error_at(const Kept& kept, Instant now);

  /// Pings without an answer, the oldest first.
  std::vector<Asked> asked_;
  std::map<NodeId, Kept> kept_;
  std::uint64_t revision_ = 0;
};

}  // namespace coterie::gossip
