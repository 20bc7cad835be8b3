#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <string>

#include "tools/cluster_admin/session.h"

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

}  // namespace coterie::admin_tool
