#pragma once

#include <map>
#include <optional>

#include "tests/sim/nodes/cluster.h"

namespace coterie::sim {

/// Knows from the simulated world when each node was truly there, and when it was truly away. A
/// node with bad links can be neither. A node whose disk has failed or hangs is away. A state
/// counts only after it has lasted so long that the other nodes must have noticed it.
class Presence {
 public:
  static constexpr Duration noticed_after = 4s;
  /// The same for a disk that goes bad, or heals.
  static constexpr Duration disk_noticed_after = 10s;

  struct Record {
    /// The last time at which the node ran, and had sound links to a majority of the members.
    std::optional<Instant> there_at;
    /// The last time at which it was down, had a bad disk or was cut off from all members, and for
    /// how long.
    std::optional<Instant> away_at;
    Duration away_for{0};
  };

  explicit Presence(Cluster& cluster) : cluster_(cluster) {}

  /// Call this several times a second.
  void look(const Epoch& epoch);
  [[nodiscard]] Record of(const SimNode& node) const;

 private:
  enum class State : std::uint8_t { unclear, there, away };
  struct Track {
    State state = State::unclear;
    Instant since;
    Record record;
    std::optional<Instant> bad_disk_since;
    /// The last time at which the disk had been bad for so long that others may have noticed.
    std::optional<Instant> bad_disk_until;
  };

  /// Returns `there` if the node's disk has no part in its state.
  [[nodiscard]] State disk_state(const SimNode& node, Track& track) const;
  [[nodiscard]] bool runs(const SimNode& node) const;
  [[nodiscard]] State state_of(const SimNode& node, const Epoch& epoch) const;

  Cluster& cluster_;
  std::map<NodeIndex, Track> tracks_;
};

}  // namespace coterie::sim
