#include "node/ports/admin/metrics/autopilot_metrics.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "node/ports/admin/api/autopilot_admin.h"
#include "ring/autopilot/budget.h"

namespace coterie::admin {

void write_autopilot(Page& page, const NodeStatus& status, WallTime now) {
  using autopilot::ActionKind;
  const bool hears_member = std::ranges::any_of(status.names.all(), [](const auto& entry) {
    return entry.second.is_member && entry.second.is_alive;
  });
  page.gauge("autopilot_spare", "1 if this node has node.spare, hears a member, and waits.",
             status.view == nullptr && status.config.node.is_spare && hears_member ? 1 : 0);
  if (status.view == nullptr) return;
  const autopilot::State& state = status.view->epoch->autopilot();
  page.gauge("autopilot_acts", "1 if the autopilot is on and does not only advise, otherwise 0.",
             state.policy.is_on() && !state.policy.is_dry_run ? 1 : 0);
  page.head("autopilot_recent_actions", "gauge", "Actions of the autopilot in the last 24 hours.");
  for (auto number = std::to_underlying(ActionKind::join);
       number <= std::to_underlying(ActionKind::stop); ++number) {
    const auto kind = static_cast<ActionKind>(number);
    page.line("autopilot_recent_actions", label("kind", name(kind)),
              std::ranges::count_if(state.actions, [&](const autopilot::Action& action) {
                return action.kind == kind && is_of_last_day(action, now);
              }));
  }
  page.gauge("autopilot_moved_ratio",
             "Share of all copies that the autopilot has moved in the last 24 hours.",
             static_cast<double>(autopilot::moved_today(state, now)) / autopilot::million);
  page.head("autopilot_holds", "gauge",
            "Reasons why the autopilot does not act. Only one member reports them.");
  const auto* holds = fresh_holds(status);
  if (holds == nullptr) return;
  std::map<std::string, int> counts;
  for (const autopilot::Hold& hold : *holds) {
    ++counts[label("code", hold.code) + ',' +
             label("needs_operator", hold.needs_operator ? "true" : "false")];
  }
  for (const auto& [labels, count] : counts) page.line("autopilot_holds", labels, count);
}

}  // namespace coterie::admin
