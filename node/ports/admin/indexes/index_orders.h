#pragma once

#include <span>
#include <string>
#include <vector>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"
#include "ring/index.h"

/// The orders to /v1/indexes, and the definitions of indexes as JSON.
namespace coterie::admin {

/// Returns a JSON list with the name, fields and terms of each index, and with its `types` and
/// `same_element` if it has them.
[[nodiscard]] std::string index_definitions_text(std::span<const Index> definitions);
/// Reads such a list. The ring checks the names and fields later. Errors: invalid_argument.
[[nodiscard]] Result<std::vector<Index>> read_index_definitions(const std::string& text);

/// Returns the bucket that an order is for, or an empty text if the order names none.
[[nodiscard]] std::string bucket_of_index_order(const HttpRequest& request);

/// Creates or drops an index, and then answers like GET. `status` must have a view.
[[nodiscard]] Result<std::string> act_on_indexes(const NodeStatus& status,
                                                 const HttpRequest& request, const Source& source);

}  // namespace coterie::admin
