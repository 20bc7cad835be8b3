#pragma once

#include <string>
#include <vector>

#include "tools/cluster_admin/session.h"

/// A note tells the user that a command has changed less than the user may expect. Notes do not
/// affect the exit code.
namespace coterie::admin_tool {

using Notes = std::vector<std::string>;

/// Like show(), but also prints the notes: as the last lines, or with --json as the field `notes`.
int show_with_notes(const Options& options, const std::string& document, Result<Rendered> rendered,
                    const Notes& notes);
int show_with_notes(const Options& options, const std::string& document, View view,
                    const Notes& notes);

/// Says how to commit a change that is staged at the node of `options`.
[[nodiscard]] std::string commit_advice(const Options& options);
/// Names the changes that are staged at any of the members.
[[nodiscard]] Notes staged_notes(const Options& options, const Members& members);
/// Names the changes in progress in a /v1/changes document, and says that they go on.
[[nodiscard]] Notes running_change_notes(const Options& options, const std::string& changes);
/// Names the members that members_of() has left out, because they are away.
[[nodiscard]] Notes absent_member_notes(const Members& members);
/// Says what an order "set_bucket" spares. Call it after the order has succeeded. Other orders
/// have no notes.
[[nodiscard]] Notes bucket_notes(const Options& options, const std::string& order_text);

}  // namespace coterie::admin_tool
