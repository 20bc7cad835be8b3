#pragma once

#include <cstdint>
#include <optional>

#include "base/random.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

/// The seeds with which planted bugs are found have plain gossip, so that their runs stay the same.
[[nodiscard]] inline bool encrypts_gossip(std::uint64_t seed) {
  return seed > 600 && seed % 5 >= 2;
}

/// A careless operator who rotates the gossip keys during the faults. Each order goes to a random
/// node, and the next one follows even if some nodes have missed this one.
class KeyRotations {
 public:
  KeyRotations(Cluster& cluster, Random random) : cluster_(cluster), random_(random) {}

  /// Does nothing if the nodes send no encrypted packets.
  void start();
  void stop() {
    if (next_) cluster_.world().cancel(*next_);
  }
  /// Checks that all nodes of the healed cluster come to encrypt with the same key.
  [[nodiscard]] std::optional<Violation> judge();

 private:
  void give_order(SimNode& node);

  Cluster& cluster_;
  Random random_;
  std::optional<EventId> next_;  // the event of the next order
};

}  // namespace coterie::sim
