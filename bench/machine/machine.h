#pragma once

#include <cstdint>
#include <string>

namespace coterie::bench {

/// The machine on which a result was measured, and the build that was measured.
struct Machine {
  unsigned cores = 0;
  std::string cpu;
  std::string kernel;
  std::uint64_t memory_bytes = 0;
  /// The average number of runnable processes in the last minute. If it is high, other programs
  /// were running.
  double load_average = 0;
  std::string version;   // version of Coterie
  std::string compiler;  // compiler and build type
  // The commit from which the program was built. It ends in "-dirty" if there were uncommitted
  // changes.
  std::string commit;
};

[[nodiscard]] Machine this_machine();

}  // namespace coterie::bench
