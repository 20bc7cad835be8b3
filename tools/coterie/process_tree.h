#pragma once

#include <sys/types.h>

#include <vector>

namespace coterie::tool {

/// Returns true if /proc shows the children of this process. The other functions need that.
[[nodiscard]] bool sees_children();

[[nodiscard]] std::vector<pid_t> children_of(pid_t process);

/// Sends a signal to these processes and to all processes below them, parents first. A process
/// that is born meanwhile may be missed.
void signal_trees(std::vector<pid_t> roots, int signal);

}  // namespace coterie::tool
