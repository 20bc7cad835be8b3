#pragma once

#include <cstdint>
#include <functional>

#include "tests/sim/simulation.h"

namespace coterie::sim {

/// Runs many seeds, several at once. Each run stays on one thread.
struct Campaign {
  /// Returns the seed of a run. Runs are numbered from 0.
  std::function<std::uint64_t(std::uint64_t)> seed_of;
  std::function<RunReport(std::uint64_t seed)> run;
  /// Gets the reports in the order of the runs, on the thread that called run_campaign(). Returns
  /// false to end the campaign.
  std::function<bool(const RunReport&)> on_report;
  std::size_t jobs = 1;
  /// No more runs than this are begun.
  std::uint64_t runs_most = UINT64_MAX;
};

/// Runs the campaign until `on_report` returns false, and waits for the runs that are still under
/// way. `on_report` must return false at the latest for the last of `runs_most` runs.
void run_campaign(const Campaign& campaign);

}  // namespace coterie::sim
