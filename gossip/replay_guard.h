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

/// Lets a packet pass only once, only if it is young, and only if it was sent after this process
/// started. It needs no wall clock and no file: it learns how each sender's uptime relates to the
/// uptime of this process. `now` is always the uptime of this process.
class ReplayGuard {
 public:
  enum class Verdict : std::uint8_t {
    fresh,
    repeated,  ///< the packet has passed before, or too many later ones have
    unproven,  ///< the packet may be too old
  };

  /// Notes that the packet with this stamp was sent after this process had the uptime `earliest`.
  void prove(const Stamp& stamp, Duration earliest);
  /// If the verdict is `fresh`, the guard remembers the stamp.
  [[nodiscard]] Verdict admit(Duration now, const Stamp& stamp);

 private:
  struct Known {
    /// The sender's uptime plus this offset is at most the uptime of this process.
    Duration offset{0};
    Duration last_heard{0};
    std::vector<Duration> admitted;  // the uptimes in its latest packets, in ascending order
  };
  std::map<Stamp::Process, Known> senders_;
};

}  // namespace coterie::gossip
