#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <string>

#include "tools/cluster_admin/command.h"

namespace coterie::admin_tool {

/// A progress line on the terminal, which each update overwrites. Nothing is printed if the output
/// is not a terminal.
class ProgressLine {
 public:
  explicit ProgressLine(bool is_wanted);
  ~ProgressLine() { show(""); }
  void show(const std::string& text) const;

 private:
  bool is_wanted_;
};

/// The progress of work that runs on several nodes.
struct Progress {
  bool is_over = true;  ///< true if none of the nodes that answered is still working
  std::size_t silent = 0;
  std::string line;
};
using ReadProgress = std::function<Result<Progress>(const std::string& merged)>;

/// Polls all members with GET `path` until `read` reports that they have finished, and shows the
/// progress on a terminal. Gives up if members stay unresponsive for too long. Returns the last
/// responses. If they cannot be parsed, prints the error and returns an exit code.
[[nodiscard]] std::expected<std::string, int> wait_for_end(const Options& options,
                                                           const Members& members,
                                                           const std::string& path,
                                                           const ReadProgress& read);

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
