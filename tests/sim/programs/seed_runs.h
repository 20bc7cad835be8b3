#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "tests/sim/nodes/story.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/tally.h"

namespace coterie::sim {

/// The command line that several simulators share: [--first S] [--seeds N] [--small N]
/// [--until-failure] [--trace]. Each program may have one further switch.
struct SeedArguments {
  std::string program;
  std::string own_switch;  // the program's further switch, or empty
  std::uint64_t first = 1;
  std::uint64_t seeds = 1;
  bool stops_at_failure = false;
  bool has_trace = false;
  bool has_own = false;
};

/// Parses the command line. If it is wrong, prints the usage and returns nullopt.
[[nodiscard]] std::optional<SeedArguments> parse_seeds(int count, char** values,
                                                       const std::string& program,
                                                       const std::string& own_switch = "");

/// Runs the simulation of one seed. If `listen` is set, it is told everything that happens.
using RunSeed =
    std::function<std::optional<Violation>(std::uint64_t seed, const Story::Line& listen)>;
struct SeedsRun {
  std::uint64_t seeds = 0;
  std::uint64_t failed = 0;
  bool seeks_failure = false;  ///< --until-failure was given
};
/// Runs the seeds one after the other. For each seed that fails, prints the reason and the command
/// that runs it again.
[[nodiscard]] SeedsRun run_seeds(const SeedArguments& arguments, const RunSeed& run);

void print_totals(const SeedsRun& done, const Tally& totals);
/// An event, and how often it must have happened at least.
using Floor = std::pair<const char*, std::uint64_t>;
/// Prints the totals, and returns the program's exit code. A run of at least `floors_from` seeds
/// also fails if it misses a floor.
[[nodiscard]] int conclude(const SeedsRun& done, const Tally& totals, std::span<const Floor> floors,
                           std::uint64_t floors_from);

}  // namespace coterie::sim
