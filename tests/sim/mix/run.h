#pragma once

#include <cstdint>
#include <vector>

#include "tests/sim/mix/recipe.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/tally.h"

namespace coterie::sim {

struct MixReport {
  std::vector<Violation> violations;  ///< the first one of each oracle
  Tally tally;
  std::uint64_t hash = 0;
};

/// Runs one simulation. The clients of the recipe's features work in one cluster while its episodes
/// happen. Then the cluster must come to rest, and the oracles of each feature judge the run.
[[nodiscard]] MixReport run_mix(std::uint64_t seed, const Recipe& recipe,
                                const Story::Line& listen);

}  // namespace coterie::sim
