#pragma once

#include <string>

#include "tools/cluster_admin/views/views.h"

/// Functions that format staged changes and their plan as human-readable text. They fail with
/// `corrupt` if a JSON document is malformed.
namespace coterie::admin_tool {

struct PlanLook {
  bool use_color = false;
  /// True to list every pair of nodes that exchange data; false to list only the largest transfers.
  bool with_all = false;
  /// The option to append to suggested commands, so that they reach the same node: " --node
  /// HOST:PORT", or an empty string.
  std::string again;
  /// True if the running command commits the plan itself. The text then does not tell the user how
  /// to commit it.
  bool is_begun_now = false;
  std::string removed;  ///< the id of the dead node, if the running command is `remove`
};

/// Formats a /v1/changes document: the staged changes, the data transfers between nodes, each
/// node's share of the data, disk usage, quorums, problems, and the next command to run.
///
/// Rendered::is_well is false in three cases: the plan has problems, it can never be committed, or
/// changes are staged without a plan.
[[nodiscard]] Result<Rendered> plan_view(const std::string& document, const PlanLook& look);

/// Formats a /v1/changes document for a command that has just staged a change: what is staged, and
/// the next command to type.
[[nodiscard]] Result<Rendered> staged_view(const std::string& document, const PlanLook& look);

/// Returns the warnings about the plan in `document`, a /v1/changes document, one per line. Returns
/// an empty string if the plan's hash differs from `hash`.
[[nodiscard]] std::string warnings_of(const std::string& document, const std::string& hash);

/// Returns the id of the staged new member that matches `target`, which is an address or an id
/// prefix. `document` is a /v1/changes document. Returns an empty string unless exactly one node
/// matches.
[[nodiscard]] std::string staged_newcomer(const std::string& document, const std::string& target);

/// Returns a line for each member that owns no partition and is not getting one, as can happen
/// after an aborted change. The line has the command that removes the member. `ring` is a /v1/ring
/// document.
[[nodiscard]] std::string without_data_text(const std::string& ring, const std::string& again);

/// Abbreviates all node ids in `text`, to match the rest of the human-readable output.
[[nodiscard]] std::string with_short_ids(const std::string& text);

}  // namespace coterie::admin_tool
