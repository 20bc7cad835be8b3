#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/cluster_admin/views/views.h"

/// In this header, `merged` is the document that merge_answers() has made from the /v1/repair
/// documents of several nodes. Error: `corrupt` if it does not have the expected form.
namespace coterie::admin_tool {

/// The progress of `repair` or `verify` on the nodes that take part and have answered. `left_s` is
/// the time that the slowest node still needs. The other numbers are sums over the nodes.
struct RepairProgress {
  bool is_over = true;
  std::size_t silent = 0;
  std::uint64_t partitions = 0;
  std::uint64_t partitions_done = 0;
  std::uint64_t partitions_failed = 0;
  std::uint64_t differing = 0;
  std::uint64_t repaired = 0;
  std::uint64_t failed = 0;
  std::uint64_t bytes = 0;
  std::uint64_t left_s = 0;
  bool is_left_known = false;
};
[[nodiscard]] Result<RepairProgress> repair_progress(const std::string& merged,
                                                     const std::vector<std::string>& ids);
/// Returns the progress as one line.
[[nodiscard]] std::string progress_text(const RepairProgress& progress);
/// Formats the results of a repair or verify command, and lists the keys whose copies differ.
/// Rendered::is_well is true if all nodes answered, no comparison failed or was cancelled, and no
/// difference is left.
[[nodiscard]] Result<Rendered> repair_view(const std::string& merged, bool use_color);

}  // namespace coterie::admin_tool
