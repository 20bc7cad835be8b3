#include <string>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/cluster_admin/views/transfer_views.h"

namespace coterie::admin_tool {
namespace {

struct HandoffOptions {
  std::string action;
  std::string target;
};

int run_handoff(const Options& options, const HandoffOptions& own) {
  const bool needs_target = own.action == "cancel";
  if (needs_target == own.target.empty()) {
    return usage_error(
        options, needs_target ? "handoff cancel needs TARGET: the node whose hints you want to drop"
                              : "handoff " + own.action + " takes no TARGET");
  }
  const auto members = members_of(options);
  if (!members) return members.error();
  if (own.action.empty()) return show(options, answers_of(*members, "/v1/handoff"), handoff_view);
  Json order = {{"action", own.action}};
  if (needs_target) {
    const auto target = member_named(options, *members, own.target);
    if (!target) return target.error();
    order["target"] = *target;
  }
  const auto told = tell(options, *members, "/v1/handoff", order.dump(), "hints");
  if (told.code != exit_well) return told.code;
  const Notes notes = absent_member_notes(*members);
  if (options.json) {
    return show_with_notes(options, answers_of(*members, "/v1/handoff"), handoff_view, notes);
  }
  std::string words = with_commas(told.sum) +
                      " hints dropped; the partitions that they belong to are marked for repair";
  if (own.action == "pause") {
    words = std::to_string(members->ids.size()) +
            " nodes send no hints until you run: cluster-admin handoff resume";
  } else if (own.action == "resume") {
    words = "all nodes send hints again. To see the progress: cluster-admin handoff";
  }
  return show_with_notes(options, {}, Rendered{words + "\n"}, notes);
}

}  // namespace

Command handoff_command() {
  return command_with<HandoffOptions>(
      {.name = "handoff",
       .summary = "Show the writes that nodes missed (hints)",
       .details = "When a node misses a write, the others keep a hint, and send the write as soon "
                  "as the node is back. Without ACTION, the command lists these hints.",
       .examples = R"(
  cluster-admin handoff                       show which nodes missed writes
  cluster-admin handoff cancel 1f0c           drop the hints for this node)"},
      [](OptionList& list, HandoffOptions& own) {
        list.add(
            "ACTION", own.action,
            "pause or resume the sending of hints on all nodes, or cancel (drop) all hints for "
            "TARGET",
            {.choices = {"pause", "resume", "cancel"}});
        list.add("TARGET", own.target, "for cancel: the node that no longer needs the hints");
      },
      run_handoff);
}

}  // namespace coterie::admin_tool
