// Simulates changes of owners, one at a time (tests/sim/changes.h) or several at once
// (tests/sim/beside.h). Afterwards it checks that each important event has happened often enough.

#include <cstdint>
#include <optional>
#include <span>

#include "tests/sim/beside.h"
#include "tests/sim/changes.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::changes_scenario {
namespace {

/// With fewer seeds than this, the program does not check how often each event has happened.
constexpr std::uint64_t floors_from = 100;

constexpr Floor floors[] = {
    {"finished", 35},
    {"aborted", 20},
    {"shuffled", 5},
    {"joined", 2},
    {"left", 2},
    {"replaced", 3},
    {"replaced dead", 5},
    {"removed", 5},
    {"came back", 5},
    {"wiped", 5},
    {"restored", 4},
    {"wiped and begun anew", 4},
    {"voters that forget", 8},
    {"filled again", 10},
    {"sloppy", 5},
    {"interval", 10},
    {"R=1", 5},
    {"crashes before open", 2},
    {"crashes after open", 10},
    {"crashes before cut over", 5},
    {"crashes after cut over", 5},
    {"crashes before aborting", 5},
    {"crashes after aborting", 5},
    {"crashes before end", 8},
    {"crashes after end", 8},
    {"pauses", 10},
    {"resumes", 10},
    {"one of two proposers refused", 15},
    {"aborts against a cut-over, decided", 4},
    {"aborts against a cut-over, refused", 1},
    {"streamed", 1000},
};

constexpr Floor floors_beside[] = {
    {"finished", 300},
    {"aborted", 40},
    {"begun beside", 120},
    {"finished while others go on", 100},
    {"aborted while others go on", 12},
    {"epochs with three changes or more", 50},
    {"epochs with one paused and one not", 60},
    {"epochs in which two changes take nodes out", 1},
    {"left", 60},
    {"finished without the dead", 12},
    {"aborted: it gave the dead something", 5},
    {"asked: join", 50},
    {"asked: weigh", 70},
    {"waited: leave", 60},
    {"waited: replace", 20},
    {"crashes", 700},
    {"buckets raised", 60},
    {"buckets lowered", 10},
    {"W lowered to 1 after a fence", 3},
};

/// Runs with resizes are fewer, so these floors apply from fewer seeds on.
constexpr std::uint64_t floors_resize_from = 40;
constexpr Floor floors_resize[] = {
    {"raised", 5}, {"lowered", 5}, {"resizes aborted", 5}, {"register calls judged", 1000}};

}  // namespace

int run(const SeedArguments& arguments) {
  Tally totals;
  const auto run_in = [&totals](auto&& world, const Story::Line& listen) {
    world.listen(listen);
    auto violation = world.run();
    for (const auto& [what, count] : world.tally()) totals[what] += count;
    return violation;
  };
  const auto done = run_seeds(arguments, [&](std::uint64_t seed, const Story::Line& listen) {
    return arguments.has_own ? run_in(Beside(seed), listen) : run_in(Changes(seed), listen);
  });
  if (arguments.has_own) return conclude(done, totals, floors_beside, floors_from);
  return arguments.first >= first_with_resize
             ? conclude(done, totals, floors_resize, floors_resize_from)
             : conclude(done, totals, floors, floors_from);
}

}  // namespace coterie::sim::changes_scenario
