#pragma once

#include <functional>

#include "tools/cluster_admin/command.h"

namespace coterie::admin_tool {

/// Whether a command shows its result once or keeps refreshing it.
struct Watch {
  int every_s = 0;  ///< the refresh interval in seconds; 0 if --watch was not given
  /// If true, the command is repeated until the work that it shows is done. The command returns
  /// exit_degraded to say "not done yet".
  bool until_done = false;
};

/// Declares the option --watch.
void declare_watch(OptionList& list, Watch& watch);

/// Calls `show_once` once, or repeatedly if --watch was given. Returns the last exit code.
int show_repeatedly(const Options& options, const Watch& watch,
                    const std::function<int()>& show_once);

}  // namespace coterie::admin_tool
