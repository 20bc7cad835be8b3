#include <cstdio>
#include <string>
#include <vector>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

struct ForceLineageOptions {
  std::vector<std::string> lost;
  bool is_sure = false;
};

/// Starts a new lineage. Without the operator's confirmation (own.is_sure), only prints which data
/// may be lost.
int run_force_lineage(const Options& options, const ForceLineageOptions& own) {
  const auto members = members_of(options);
  if (!members) return members.error();
  std::string lost;
  for (const auto& text : own.lost) {
    const auto id = member_named(options, *members, text);
    if (!id) return id.error();
    lost += (lost.empty() ? "" : ",") + *id;
  }
  Json order = {{"action", "force_lineage"}, {"lost", lost}};
  if (own.is_sure) order["confirmed"] = true;
  const auto answer = tell_changes(options, order.dump());
  if (!answer) return answer.error();
  if (options.json) {
    std::printf("%s\n", answer->c_str());
    return exit_well;
  }
  std::printf(
      "the asked node has begun a new lineage, and the others follow it. Now replace or remove "
      "each "
      "lost node, then check: cluster-admin status%s\n",
      again(options).c_str());
  return exit_well;
}

}  // namespace

Command force_lineage_command() {
  return command_with<ForceLineageOptions>(
      {.name = "force-lineage",
       .summary = "Last resort when most voters are lost for good",
       .details = "Without most voters, the ring cannot be changed. This command begins a new "
                  "lineage of epochs without the lost nodes. Run it once, at one node; then "
                  "replace or remove each lost node."},
      [](OptionList& list, ForceLineageOptions& own) {
        list.add("NODE", own.lost,
                 "each node that is lost for good: its name, its id, or the first digits of its id",
                 {.is_required = true});
        list.add_flag("--yes", own.is_sure,
                      "do it; without this option, only show what may be lost");
      },
      run_force_lineage);
}

}  // namespace coterie::admin_tool
