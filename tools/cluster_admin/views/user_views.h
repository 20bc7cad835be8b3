#pragma once

#include <string>

#include "tools/cluster_admin/views/views.h"

namespace coterie::admin_tool {

/// Formats the list of users, and of hosts that still connect without logging in.
[[nodiscard]] Result<Rendered> users_view(const std::string& document, bool use_color);
/// Formats a node's reply to an order that changed one user.
[[nodiscard]] Result<Rendered> changed_user_view(const std::string& document, bool use_color);
/// Shows the answer of `user key create`, `list` or `delete`.
[[nodiscard]] Result<Rendered> access_keys_view(const std::string& document, bool use_color);

}  // namespace coterie::admin_tool
