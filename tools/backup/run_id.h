#pragma once

#include <cstdint>

/// A *run* is one attempt to restore. Its id names its process, so that a later restore on the same
/// machine can tell a crashed run from a slow or stopped one. That needs no clock.
namespace coterie::backup {

enum class RunState : std::uint8_t {
  running,
  ended,
  unknown,  ///< it began on another machine, in another container, or before the last boot
};

/// Returns the id of this process's run.
[[nodiscard]] std::uint64_t own_run();
[[nodiscard]] RunState state_of_run(std::uint64_t run);
/// Returns the process id of a run whose state is `running`.
[[nodiscard]] int process_of_run(std::uint64_t run);

}  // namespace coterie::backup
