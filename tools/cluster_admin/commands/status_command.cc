#include "tools/cluster_admin/commands/status_command.h"

#include <string>
#include <utility>
#include <vector>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/watch.h"
#include "tools/cluster_admin/views/status_merge.h"

namespace coterie::admin_tool {

std::expected<std::string, int> status_of_all(const Options& options) {
  const std::string path = "/v1/status";
  const auto asked = ask(options, path);
  if (!asked) return std::unexpected(asked.error());
  const auto doors = other_doors(asked->body);
  // The answer is not a valid /v1/status document. Return it anyway: the caller will fail to parse
  // it too, and report the error.
  if (!doors) return asked->body;
  std::vector<Address> addresses;
  for (const auto& other : *doors) addresses.push_back(other.door);
  auto answers =
      fetch_all(with_advertised_nodes(options.access, options.node, asked->body), addresses, path);
  std::vector<OtherAnswer> others;
  for (std::size_t i = 0; i < doors->size(); ++i) {
    others.push_back({(*doors)[i].id, std::move(answers[i])});
  }
  return merge_status(*asked, others).value_or(asked->body);
}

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
