#pragma once

#include <expected>
#include <string>
#include <vector>

#include "tools/cluster_admin/session.h"

/// The parts of the command `index` that tests and `restore` use.
namespace coterie::admin_tool {

/// Formats a /v1/indexes document. Rendered::is_well is false if an index is blocked. Error:
/// `corrupt` if the document is malformed.
[[nodiscard]] Result<Rendered> indexes_view(const std::string& document, bool use_color);

/// Drops an index, and does not ask the user to confirm. Returns the node's answer. On failure,
/// prints the error and returns the exit code.
[[nodiscard]] std::expected<std::string, int> send_index_drop(const Options& options,
                                                              const std::string& bucket,
                                                              const std::string& name);

/// Waits while the nodes build an index of the bucket. Returns at once if the user may not ask.
void wait_for_indexes_of(const Options& options, const std::string& bucket);

/// Prints a warning for each blocked index of these buckets.
void warn_of_blocked_indexes(const Options& options, const std::vector<std::string>& buckets);

}  // namespace coterie::admin_tool
