#pragma once

#include <expected>
#include <string>

#include "tools/cluster_admin/session.h"
#include "tools/cluster_admin/views/plan_views.h"

/// Functions for the commands that change the ring. They send orders (JSON objects that say what to
/// do) to the node that --node names. That node keeps the staged changes.
namespace coterie::admin_tool {

/// The admin endpoint that returns the staged changes, their plan, and the changes in progress.
inline constexpr const char* changes_path = "/v1/changes";

/// Returns exit_well if the node that --node names knows the autopilot and balancing. Otherwise
/// prints an error, and returns the exit code.
[[nodiscard]] int check_autopilot_support(const Options& options);

/// Sends an order, which is a JSON object, to the node that --node names. Returns the node's
/// /v1/changes document after the order. If the order fails, prints the error and returns the exit
/// code.
[[nodiscard]] std::expected<std::string, int> tell_changes(const Options& options,
                                                           const std::string& order,
                                                           const Retry& next_order = {});

[[nodiscard]] PlanLook look_of(const Options& options);

/// Commits the staged changes if their plan still has this hash. Returns the exit code.
int begin_plan(const Options& options, const std::string& hash, bool is_forced,
               const Retry& next_hash = {});

}  // namespace coterie::admin_tool
