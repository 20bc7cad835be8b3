#pragma once

#include <string>

#include "ring/node_names.h"

/// Puts the names of nodes into what people read.
namespace coterie::admin_tool {

/// Returns the nodes of a /v1/status, /v1/members or /v1/ring document; none for any other text.
[[nodiscard]] NodeNames names_in(const std::string& document);

/// Returns the document as the views shall show it. The id of a node with an unambiguous name is
/// replaced by the name, and messages get names beside their ids. Keys and other texts of users
/// stay as they are. A node's entry with "node_name" keeps its short id in "short_id".
[[nodiscard]] std::string with_names(const std::string& document, const NodeNames& names);

}  // namespace coterie::admin_tool
