#pragma once

#include <string>

#include "client/admin_tool/talk.h"
#include "client/admin_tool/views.h"

/// Functions that read a node's JSON documents for the command `bucket`.
namespace coterie::admin_tool {

/// Formats the list of buckets in a /v1/ring document. Error: `corrupt` if `document` has another
/// form.
[[nodiscard]] Result<Rendered> buckets_view(const std::string& document, bool use_color);

/// Returns the live members that have an older epoch than the node that sent `document`, separated
/// by commas. Error: `corrupt` if `document` is not a /v1/members document.
[[nodiscard]] Result<std::string> nodes_behind(const std::string& document);

/// Waits until all live nodes have the new epoch. Otherwise the user's next request may reach a
/// node that does not know the bucket yet.
void wait_for_others(const Options& options);

}  // namespace coterie::admin_tool
