#pragma once

#include <expected>
#include <string>
#include <vector>

#include "tools/cluster_admin/session.h"

/// The parts of the command `index` that tests and `restore` use.
namespace coterie::admin_tool {

/// Formats a /v1/indexes document. The result is not well if an index is blocked. Errors: corrupt.
[[nodiscard]] Result<Rendered> indexes_view(const std::string& document, bool use_color);

/// Drops an index without a question. Returns the node's answer, or the exit code of an error that
/// it has printed.
[[nodiscard]] std::expected<std::string, int> send_index_drop(const Options& options,
                                                              const std::string& bucket,
                                                              const std::string& name);

/// Prints a warning for each blocked index of these buckets.
void warn_of_blocked_indexes(const Options& options, const std::vector<std::string>& buckets);

}  // namespace coterie::admin_tool
