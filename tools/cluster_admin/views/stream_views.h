#pragma once

#include <string>

#include "tools/cluster_admin/views/views.h"

/// The functions in this header show the changes of owners that are under way, and the streams that
/// move data to the new owners.
namespace coterie::admin_tool {

/// Formats the /v1/transfers documents of several nodes. Shows each change of owners, the nodes
/// that receive data in that change, and the streams that are active or held back.
[[nodiscard]] Result<Rendered> transfers_view(const std::string& merged, bool use_color);
/// Formats the /v1/transfers documents of several nodes like transfers_view(), but lists all
/// streams, including pending and finished ones.
[[nodiscard]] Result<Rendered> all_transfers_view(const std::string& merged, bool use_color);
/// Returns true if node `asked` has answered and no node reports a change of owners in progress.
/// `merged` holds the nodes' /v1/transfers documents, as for transfers_view().
[[nodiscard]] bool has_no_changes(const std::string& merged, const std::string& asked);

/// Returns the human-readable name of a change's stage: "open", "cut over" or "being aborted".
/// Nodes running other versions may send an unknown stage, which is returned unchanged.
[[nodiscard]] std::string stage_words(const std::string& stage);

}  // namespace coterie::admin_tool
