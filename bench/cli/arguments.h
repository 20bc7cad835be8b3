#pragma once

#include <string>
#include <variant>

#include "bench/compare/compare.h"
#include "bench/compare/sweep.h"
#include "bench/floor/floor_node.h"
#include "bench/load/settings.h"
#include "bench/machine/probe.h"
#include "bench/verify/settings.h"

namespace coterie::bench {

struct Probes {
  EchoOptions echo;
  SyncOptions sync;
  bool is_json = false;
};

struct Plots {
  std::string result_file;
  std::string directory = ".";
};

/// The settings of the command that the user typed, or an exit code if there is nothing to run. In
/// that case parse_arguments() has already printed the help, the version or an error.
using Asked = std::variant<int, Settings, Probes, CompareSettings, SweepSettings, Plots,
                           FloorNodeOptions, verify::Settings>;
[[nodiscard]] Asked parse_arguments(int argc, char** argv);

}  // namespace coterie::bench
