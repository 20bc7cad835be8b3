#pragma once

#include <string>

#include "tools/cluster_admin/views/plan_views.h"

/// Formats what nodes say about the autopilot. The views fail with `corrupt` if a document is
/// malformed.
namespace coterie::admin_tool {

/// Formats a /v1/autopilot document: the policy, the next step, the holds, the latest actions, the
/// waiting nodes and the loads. With PlanLook::with_all, it lists all actions.
[[nodiscard]] Result<Rendered> autopilot_view(const std::string& document, const PlanLook& look);

/// Formats the same document after `autopilot set`: only the policy, the next step and the holds.
[[nodiscard]] Result<Rendered> policy_view(const std::string& document, const PlanLook& look);

/// Formats the field "balancing" of a /v1/changes document: the loads before and after.
[[nodiscard]] Result<Rendered> balancing_view(const std::string& document, const PlanLook& look);

/// Returns the lines on the autopilot for a /v1/status document. There are none if the autopilot is
/// off and has never acted.
[[nodiscard]] std::string autopilot_lines(const std::string& status, bool use_color);

}  // namespace coterie::admin_tool
