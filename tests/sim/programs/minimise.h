#pragma once

#include "tests/sim/simulation.h"

namespace coterie::sim {

struct Minimised {
  /// The options of the failing run with the fewest faults. `strikes.only` has the numbers of these
  /// faults.
  RunOptions options;
  RunReport report;
  std::size_t runs = 0;
};

/// Searches for a small set of faults with which the same oracle still fails. First it leaves out
/// whole kinds of faults, and then smaller and smaller parts of the rest (Zeller and Hildebrandt,
/// "Simplifying and Isolating Failure-Inducing Input", 2002). `report` must be from a run with
/// `options` that failed.
[[nodiscard]] Minimised minimise(const RunOptions& options, const RunReport& report);

}  // namespace coterie::sim
