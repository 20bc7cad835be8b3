// Simulates change feeds (tests/sim/feed/run.h). Afterwards it checks that each important event has
// happened often enough.

#include <cstdio>

#include "tests/sim/feed/run.h"
#include "tests/sim/programs/seed_runs.h"

namespace coterie::sim {
namespace {

/// With fewer seeds than this, the program does not check how often each event has happened.
constexpr std::uint64_t floors_from = 20;

constexpr Floor floors[] = {
    {"writes", 8000},
    {"values delivered", 15'000},
    {"deletes delivered", 3000},
    {"collections deleted", 1000},
    {"records compared", 3000},
    {"faults", 200},
    {"changes of the ring proposed", 15},
    {"departures", 2},
    {"readers started", 200},
    {"gaps", 15},
    {"losses without a gap", 10},
};

int run(const SeedArguments& arguments) {
  Tally totals;
  const auto done = run_seeds(arguments, [&](std::uint64_t seed, const Story::Line& listen) {
    FeedRun feed(seed);
    auto violation = arguments.has_own ? feed.run_two_losses(listen) : feed.run(listen);
    for (const auto& [what, count] : feed.tally()) totals[what] += count;
    if (seed == 1 && !arguments.stops_at_failure) {
      std::printf("TRACE feed %llx\n", static_cast<unsigned long long>(feed.hash()));
    }
    return violation;
  });
  return conclude(done, totals, floors, floors_from);
}

}  // namespace
}  // namespace coterie::sim

int main(int count, char** values) {
  const auto arguments = coterie::sim::parse_seeds(count, values, "sim_feed", "--two-losses");
  return arguments ? coterie::sim::run(*arguments) : 2;
}
