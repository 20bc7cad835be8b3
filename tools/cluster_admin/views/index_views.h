#pragma once

#include <string>

#include "tools/cluster_admin/views/views.h"

/// Texts about an index. `row` is its definition, or its row in /v1/indexes.
namespace coterie::admin_tool {

[[nodiscard]] std::string index_title(const Json& row);
/// Returns the fields as `index create` takes them, with commas between them.
[[nodiscard]] std::string index_fields_text(const Json& row);
/// Returns the options of `index create` that give this index.
[[nodiscard]] std::string index_options_text(const Json& row);
/// Returns true if two indexes read the same fields in the same way.
[[nodiscard]] bool has_same_fields(const Json& row, const Json& other);

/// Returns lines that say which values the index cannot use and why, and what to do. Returns an
/// empty text if there is nothing to say.
[[nodiscard]] std::string index_remarks(const Json& row);

}  // namespace coterie::admin_tool
