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

  Process process{};  ///< random bits that the process draws at its start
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
    unproven,  ///< the packet may be too old
  };

  /// Notes that the packet with this stamp was not sent before `earliest`, which is an uptime of
  /// this process. From this, admit() can tell the age of the sender's packets.
  void prove(const Stamp& stamp, Duration earliest);
  /// Checks whether a packet may be a replay. If the result is `fresh`, the guard remembers the
  /// packet's stamp, so that it refuses the same packet next time.
  [[nodiscard]] Verdict admit(Duration now, const Stamp& stamp);

 private:
  struct Known {
    /// Add this to an uptime of the sender to get the uptime of this process at the same moment.
    /// The sum may be too low, but not too high.
    Duration offset{0};
    Duration last_heard{0};
    // The sender's uptimes in the latest packets that were accepted from it, in ascending order.
    std::vector<Duration> admitted;
  };
  std::map<Stamp::Process, Known> senders_;
};

}  // namespace coterie::gossip
