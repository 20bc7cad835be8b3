#pragma once

#include <string>

#include "node/process/node.h"

namespace coterie::admin {

/// Returns the name that the stage has in JSON: "stable", "open", "cut_over" or "aborting".
[[nodiscard]] const char* name(Stage stage);

/// Returns the response to GET and POST /v1/changes. It lists the staged changes, the plan for them
/// and its effects, and the changes in progress. `balancing` is the result of balancing_text().
[[nodiscard]] std::string changes_document(NodeId self, const topology::Answer& answer,
                                           const std::string& balancing = "null");

/// Returns the response to GET /v1/transfers. It lists the changes of owners that this node knows
/// to be in progress, and this node's incoming streams.
[[nodiscard]] std::string transfers_document(const NodeStatus& status);

}  // namespace coterie::admin
