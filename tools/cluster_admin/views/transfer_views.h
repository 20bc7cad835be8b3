#pragma once

#include <string>
#include <vector>

#include "tools/cluster_admin/fetch.h"
#include "tools/cluster_admin/views/views.h"

/// Functions that merge the answers of several nodes, and display pending handoffs: the writes that
/// owners have missed and not yet received.
namespace coterie::admin_tool {

/// The answer of one node.
struct NodeAnswer {
  std::string id;
  Result<Fetched> answer;
};

/// Merges the answers into one document: {"format": 1, "nodes": [...], "silent": [...]}. "nodes"
/// has the documents of the nodes that answered. "silent" lists the other nodes, each with the
/// reason.
[[nodiscard]] std::string merge_answers(const std::vector<NodeAnswer>& answers);
/// Returns a line for each node that did not answer.
[[nodiscard]] std::string silent_text(const std::string& merged, bool use_color);

/// Formats the /v1/handoff documents of several nodes, which merge_answers() has merged.
[[nodiscard]] Result<Rendered> handoff_view(const std::string& merged, bool use_color);

}  // namespace coterie::admin_tool
