// Simulates clusters with several sites (tests/sim/sites/run.h). Afterwards it checks that each
// important event has happened often enough.

#include "tests/sim/programs/seed_runs.h"
#include "tests/sim/sites/run.h"

namespace coterie::sim {
namespace {

/// With fewer seeds than this, the program does not check how often each event has happened.
constexpr std::uint64_t floors_from = 21;

constexpr Floor floors[] = {
    {"second site", 1},
    {"third site", 1},
    {"site taken away", 1},
    {"other numbers", 1},
    {"nodes join", 1},
    {"dead node replaced", 1},
    {"disk lost", 1},
    {"cuts", 40},
    {"local requests during a cut", 200},
    {"seconds at risk compared", 50},
    {"converged", 5},
    {"register calls judged", 2000},
};

int run(const SeedArguments& arguments) {
  Tally totals;
  const auto done = run_seeds(arguments, [&](std::uint64_t seed, const Story::Line& listen) {
    SitesRun sites(seed);
    auto violation = sites.run(listen);
    for (const auto& [what, count] : sites.tally()) totals[what] += count;
    return violation;
  });
  return conclude(done, totals, floors, floors_from);
}

}  // namespace
}  // namespace coterie::sim

int main(int count, char** values) {
  const auto arguments = coterie::sim::parse_seeds(count, values, "sim_sites");
  return arguments ? coterie::sim::run(*arguments) : 2;
}
