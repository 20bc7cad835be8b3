#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <vector>

#include "base/instant.h"

namespace coterie::gossip {

/// Says which process sent a packet, and when. No two packets have the same stamp.
struct Stamp {
  using Process = std::array<std::uint64_t, 2>;

  Process process{};  ///< a random id that the sending process generates at startup
  Duration uptime{0};
};

/// Detects replayed packets. It accepts each packet only once, and only if the packet is recent and
/// was sent after this process started. It needs no wall clock and no file: it learns how each
/// sender's uptime relates to the uptime of this process. `now` is always the uptime of this
/// process.
class ReplayGuard {
 public:
  enum class Verdict : std::uint8_t {
    fresh,
    repeated,  ///< the packet was accepted before, or too many later packets have overtaken it
    unproven,  ///< the packet may be too old, or its age cannot be estimated yet
  };

  /// Records that the packet with this stamp was sent no earlier than `earliest`, measured in this
  /// process's uptime. admit() uses this to estimate the age of other packets from that sender.
  void prove(const Stamp& stamp, Duration earliest);
  /// Checks whether a packet may be a replay. If the result is `fresh`, the guard remembers the
  /// packet's stamp, so that it refuses the same packet next time.
  [[nodiscard]] Verdict admit(Duration now, const Stamp& stamp);

 private:
  struct Known {
    /// Add this to the sender's uptime to estimate this process's uptime at the same moment. The
    /// estimate may be too low, but never too high.
    Duration offset{0};
    Duration last_heard{0};
    // The Stamp::uptime of the packets most recently accepted from this sender, in ascending order.
    std::vector<Duration> admitted;
  };
  std::map<Stamp::Process, Known> senders_;
};

}  // namespace coterie::gossip
