#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"
#include "base/limits.h"

namespace coterie::gossip {

/// A reading of another node's wall clock, stored as an offset from the local monotonic clock,
/// which never jumps. At monotonic time `t`, the other node's wall clock shows `t + base`, plus or
/// minus `error`.
struct ClockReading {
  NodeId node;
  Duration base{0};
  Duration error{0};
  /// The time on which, as that node says, most clocks have agreed. An offset like `base`.
  std::optional<Duration> agreed = {};
  bool is_rough = false;  ///< true if `error` exceeds Settings::clock_error_most
};

/// Estimates the wall clocks of other nodes from their replies to pings (Cristian 1989,
/// "Probabilistic clock synchronization"). A node reads its clock at some point between the ping
/// and the reply, so a fresh reading is off by at most half the round-trip time.
///
/// This error bound grows as the reading ages. Once it exceeds Settings::clock_error_most, the
/// reading is only rough. If several readings of a clock agree, the most precise one is kept. A
/// reading stays valid even if its node dies.
class PeerClocks {
 public:
  void set_error_most(Duration most) { error_most_ = most; }
  /// Records that a ping was sent. If the ping is resent, the original send time is kept.
  void asked(Instant now, std::uint32_t sequence, const NodeId& node);
  /// Records the wall-clock time from a reply to a ping. Ignores the reply if the ping is unknown,
  /// or if the time is after the year 2223.
  void heard(Instant now, std::uint32_t sequence, const NodeId& node, std::uint64_t wall_ms,
             std::optional<std::uint64_t> agreed_ms = {});
  void forget(const NodeId& node);

  /// Returns the readings of other nodes' clocks that are still precise enough, ordered by node id.
  /// Their error bounds are computed for `now`.
  [[nodiscard]] std::vector<ClockReading> readings(Instant now) const;
  /// Like readings(), but includes the rough ones. They still show a clock that is far off.
  [[nodiscard]] std::vector<ClockReading> all_readings(Instant now) const;
  /// Returns a number that changes whenever the stored reading of any node's clock changes.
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
    std::optional<Duration> agreed_ahead = {};  // the agreed time minus that node's clock
  };
  static Duration error_at(const Kept& kept, Instant now);

  Duration error_most_ = limits::clock_error_most;
  /// Pings without an answer, the oldest first.
  std::vector<Asked> asked_;
  std::map<NodeId, Kept> kept_;
  std::uint64_t revision_ = 0;
};

}  // namespace coterie::gossip
