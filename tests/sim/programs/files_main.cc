// Simulates the file store (tests/sim/files/run.h). Afterwards it checks that each important event
// has happened often enough.

#include <cstdio>

#include "tests/sim/files/run.h"
#include "tests/sim/programs/seed_runs.h"

namespace coterie::sim {
namespace {

/// With fewer seeds than this, the program does not check how often each event has happened.
constexpr std::uint64_t floors_from = 30;

constexpr Floor floors[] = {
    {"writes", 2500},
    {"conditional writes", 100},
    {"reads", 2500},
    {"listings", 700},
    {"faults", 250},
    {"buckets deleted", 100},
    {"changes of owners proposed", 20},
    {"uploads given up", 40},
    {"blocks collected", 10'000},
    {"blocks swept", 300},
    {"downloads overtaken by the collector", 3},
};

int run(const SeedArguments& arguments) {
  Tally totals;
  const auto done = run_seeds(arguments, [&](std::uint64_t seed, const Story::Line& listen) {
    FileRun files(seed);
    auto violation = files.run(listen);
    for (const auto& [what, count] : files.journal().tally) totals[what] += count;
    if (seed == 1 && !arguments.stops_at_failure)
      std::printf("TRACE files %llx\n", static_cast<unsigned long long>(files.hash()));
    return violation;
  });
  return conclude(done, totals, floors, floors_from);
}

}  // namespace
}  // namespace coterie::sim

int main(int count, char** values) {
  const auto arguments = coterie::sim::parse_seeds(count, values, "sim_files");
  return arguments ? coterie::sim::run(*arguments) : 2;
}
