#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/removal.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/name_views.h"
#include "tools/repeat.h"

namespace coterie::admin_tool {
namespace {

constexpr auto drain_look_again = std::chrono::milliseconds(200);
/// The timeout for a node to stop. It is generous because the node first writes a checkpoint, which
/// can be slow after many writes.
constexpr auto patience = std::chrono::minutes(2);

/// Waits until the node's admin door no longer answers, and returns true. Returns false if the door
/// still answers after `patience`.
bool has_stopped(const Options& options, const Address& door) {
  const bool is_terminal = isatty(STDERR_FILENO) == 1;
  if (is_terminal) std::fprintf(stderr, "waiting until the node has stopped...");
  std::this_thread::sleep_for(drain_look_again);
  const bool is_gone = tool::repeat_until({patience - drain_look_again, drain_look_again},
                                          [&] { return !fetch(options.access, door, "/healthz"); });
  if (is_terminal) std::fprintf(stderr, "\r\033[K");
  return is_gone;
}

bool is_member_in(const std::string& status, const std::string& id) {
  const auto document = Json::parse(status);
  return std::ranges::any_of(document.at("nodes"), [&id](const auto& node) {
    return node.at("id") == id && node.at("member").template get<bool>();
  });
}

struct DrainOptions {
  std::string node;
  bool is_forced = false;
};

int run_drain(const Options& options, const DrainOptions& own) {
  const auto members = members_of(options, true);
  if (!members) return members.error();
  const auto id = member_named(options, *members, own.node);
  if (!id) return id.error();
  const std::string name = names_in(members->status).label(*id);
  const auto at = std::ranges::find(members->ids, *id);
  if (at == members->ids.end()) {
    return complain(options, exit_degraded,
                    "node " + name + " does not answer: it is dead or has stopped already");
  }
  const Address door = members->doors[static_cast<std::size_t>(at - members->ids.begin())];
  Json order = Json::object();
  if (own.is_forced) order["force"] = true;
  Options careful = options;
  careful.access = members->access;
  const auto answer = tell_one(careful, door, "/v1/drain", order.dump());
  if (!answer) return answer.error();
  if (!has_stopped(options, door)) {
    return complain(options, exit_degraded,
                    "node " + name + " is still running after two minutes. See its log");
  }
  if (options.json) {
    std::printf("%s", answer->c_str());
    return exit_well;
  }
  if (!is_member_in(members->status, *id)) {
    std::printf("node %s has stopped cleanly. It is not a member of the cluster\n", name.c_str());
    return exit_well;
  }
  if (has_bad_disk_in(members->status, *id)) {
    std::printf(
        "node %s has stopped. It is still a member: repair its disk, and start it again.\n"
        "Or start an empty node, and run: cluster-admin replace %s ITS_GOSSIP_ADDRESS --yes\n",
        name.c_str(), name.c_str());
    return exit_well;
  }
  std::printf(
      "node %s has stopped cleanly. It is still a member: when you start coterie-node there\n"
      "again, it gets the writes that it missed. To take it out of the cluster instead, start\n"
      "it, then run: cluster-admin leave %s\n",
      name.c_str(), name.c_str());
  return exit_well;
}

}  // namespace

Command drain_command() {
  return command_with<DrainOptions>(
      {.name = "drain",
       .summary = "Stop a node for maintenance",
       .details = "The node finishes its requests and stops. It stays a member, and gets the "
                  "writes that it missed when you start it again. The command is refused if the "
                  "other nodes cannot do without it.",
       .examples = R"(
  cluster-admin drain 1f0c                    stop a node for maintenance)"},
      [](OptionList& list, DrainOptions& own) {
        list.add("NODE", own.node, node_help, {.is_required = true});
        list.add_flag("--force", own.is_forced, force_help);
      },
      run_drain);
}

}  // namespace coterie::admin_tool
