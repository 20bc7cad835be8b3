#include <string>
#include <utility>
#include <vector>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/waiting.h"

namespace coterie::admin_tool {
namespace {

int show_status(const Options& options) {
  const auto status = status_of_all(options);
  return status ? show(options, *status, status_view) : status.error();
}

int run_status(const Options& options, const Watch& watch) {
  return show_repeatedly(options, watch, [&] { return show_status(options); });
}

}  // namespace

Command status_command() {
  return command_with<Watch>(
      {.name = "status",
       .summary = "Show what is wrong, and the figures of all nodes",
       .details = "The first line says what is wrong and what to do. Then come the partitions, how "
                  "many more nodes may fail, and one line for each node.",
       .examples = R"(
  cluster-admin status                        exit code 0: all is well
  cluster-admin status --watch                repeat it every second
  cluster-admin status --node 10.0.0.2:7403   ask the node with this admin address
  cluster-admin status --json | jq .verdict)"},
      declare_watch, run_status);
}

}  // namespace coterie::admin_tool
