#pragma once

#include <chrono>

#include "tests/sim/programs/seed_runs.h"

namespace coterie::sim {

/// Runs the seeds from `arguments.first` on, and begins no further one after `time`. Each seed has
/// a process of its own, so the search goes on after a crash or an endless loop. `jobs` processes
/// run at once. For each failure, prints the command that repeats it.
[[nodiscard]] SeedsRun run_seeds_for(std::chrono::duration<double> time, unsigned jobs,
                                     const SeedArguments& arguments, const RunSeed& run);

}  // namespace coterie::sim
