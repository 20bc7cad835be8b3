#pragma once

#include <functional>

#include "client/admin_tool/command.h"

namespace coterie::admin_tool {

/// Says whether a command shows its result once or again and again.
struct Watch {
  int every_s = 0;  ///< the seconds between two outputs; 0 if --watch was not given
  /// True if the command repeats only while it returns exit_degraded, which then means "not done
  /// yet".
  bool until_done = false;
};

/// Declares the option --watch.
void declare_watch(OptionList& list, Watch& watch);

/// Calls `show_once` once, or again and again if `watch` says so. Returns the last exit code.
int show_repeatedly(const Options& options, const Watch& watch,
                    const std::function<int()>& show_once);

}  // namespace coterie::admin_tool
