#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/simulation.h"

namespace coterie::sim {

/// The options of the simulator's command line.
struct Arguments {
  std::uint64_t seeds = 1;
  std::optional<std::uint64_t> small;
  double hours = 0;
  std::uint64_t first = 1;
  std::string corpus;
  std::size_t jobs = 0;  // 0 means one for each core
  std::string label;
  std::optional<std::uint64_t> minimised;
  bool is_verbose = false;
  bool has_trace = false;
  bool has_events = false;
  bool runs_twice = false;
  bool stops_at_failure = false;
  bool has_floors = false;
  /// The options of each run. The seed and the listener are filled in later.
  RunOptions run;
};

extern const char* const usage;
/// Returns nullopt if the arguments are wrong or ask for help.
[[nodiscard]] std::optional<Arguments> parse(int count, char** values);

/// The size of the test, as the variable COTERIE_TEST_SCALE sets it.
enum class Scale : std::uint8_t { small, normal, large };
[[nodiscard]] Scale test_scale();

/// Returns the options with which the command line repeats such a run. The text begins with a
/// space.
[[nodiscard]] std::string replay_options(const RunOptions& options);
/// Returns the numbers as text, for example "3,17,42".
[[nodiscard]] std::string list_text(const std::set<std::uint64_t>& numbers);

}  // namespace coterie::sim
