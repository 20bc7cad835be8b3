// sim_scenario NAME [OPTIONS] runs one scenario. Without arguments, it prints their names.

#include <array>
#include <cstdio>
#include <string>
#include <string_view>

#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim {
namespace {

struct NamedScenario {
  const char* name;
  int (*run)(const SeedArguments&);
  const char* own_switch = "";
};

constexpr auto scenarios = std::to_array<NamedScenario>({
    {"balance", balance_scenario::run},
    {"buckets", buckets_scenario::run},
    {"changes", changes_scenario::run, "--beside"},
    {"clients", clients_scenario::run},
    {"clock", clock_scenario::run},
    {"departures", departures_scenario::run},
    {"epochs", epochs_scenario::run},
    {"flushes", flushes_scenario::run},
    {"handoff", handoff_scenario::run, "--anti-entropy"},
    {"links", links_scenario::run},
    {"queries", queries_scenario::run, "--large"},
    {"turns", turns_scenario::run},
    {"votes", votes_scenario::run},
});

}  // namespace
}  // namespace coterie::sim

int main(int count, char** values) {
  using namespace coterie::sim;
  for (const auto& [name, run, own_switch] : scenarios) {
    if (count < 2 || std::string_view(values[1]) != name) continue;
    const auto arguments =
        parse_seeds(count - 1, values + 1, std::string("tests/sim/run ") + name, own_switch);
    return arguments ? run(*arguments) : 2;
  }
  if (count > 1) std::printf("There is no scenario '%s'. The scenarios are:\n", values[1]);
  for (const auto& scenario : scenarios) std::puts(scenario.name);
  return count > 1 ? 2 : 0;
}
