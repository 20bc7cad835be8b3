#pragma once

#include <string>

#include "client/admin_tool/views.h"

/// The functions in this header format staged changes and their plan for people. Error: `corrupt`
/// if a document does not have the expected form.
namespace coterie::admin_tool {

struct PlanLook {
  bool use_color = false;
  /// True if the text lists every pair of nodes that exchange data, and not only the pairs with the
  /// most data.
  bool with_all = false;
  /// The option to append to suggested commands, so that they reach the same node: " --node
  /// HOST:PORT", or an empty string.
  std::string again;
  /// True if the running command commits the plan itself. The text then does not tell the user how
  /// to commit it.
  bool is_begun_now = false;
  std::string removed;  ///< the id of the dead node, if the running command is `remove`
};

/// Formats a /v1/changes document: the staged changes, which node sends data to which, shares,
/// disks, quorums, problems, and the next command to type.
///
/// Rendered::is_well is false in three cases: the plan has problems, it can never be committed, or
/// changes are staged without a plan.
[[nodiscard]] Result<Rendered> plan_view(const std::string& document, const PlanLook& look);

/// Formats a /v1/changes document for a command that has just staged a change: what is staged, and
/// the next command to type.
[[nodiscard]] Result<Rendered> staged_view(const std::string& document, const PlanLook& look);

/// Returns a line for each thing that a plan makes worse. `document` is a /v1/changes document. If
/// its plan does not have this hash, returns an empty string.
[[nodiscard]] std::string warnings_of(const std::string& document, const std::string& hash);

/// Returns the id of a new node that is staged to become a member. `document` is a /v1/changes
/// document, and `target` is the node's address or the beginning of its id. Returns an empty string
/// if no node or several nodes fit.
[[nodiscard]] std::string staged_newcomer(const std::string& document, const std::string& target);

/// Returns a line for each member that owns no partition and is not getting one, as can happen
/// after an aborted change. The line has the command that removes the member. `ring` is a /v1/ring
/// document.
[[nodiscard]] std::string without_data_text(const std::string& ring, const std::string& again);

/// Shortens all node ids in a text, as in all output for people.
[[nodiscard]] std::string with_short_ids(const std::string& text);

}  // namespace coterie::admin_tool
