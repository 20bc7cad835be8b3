#include <algorithm>
#include <string>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/commands/waiting.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/stream_views.h"

namespace coterie::admin_tool {
namespace {

struct TransfersOptions {
  Watch watch;
  bool with_all = false;
};

/// Leaves out the members that have not answered, so that a second request does not wait for them.
Members without_silent(Members members, const std::string& merged) {
  const auto document = Json::parse(merged);
  for (const auto& silent : document.at("silent")) {
    const auto id = std::ranges::find(members.ids, silent.at("node").get<std::string>());
    if (id == members.ids.end()) continue;
    members.doors.erase(members.doors.begin() + (id - members.ids.begin()));
    members.ids.erase(id);
  }
  return members;
}

int show_transfers(const Options& options, const TransfersOptions& own) {
  const auto members = members_of(options);
  if (!members) return members.error();
  const View view = own.with_all ? all_transfers_view : transfers_view;
  const std::string merged = answers_of(*members, "/v1/transfers");
  const bool is_idle = has_no_changes(merged, members->ids.front());
  const int code =
      show_with_notes(options, merged, view,
                      is_idle ? staged_notes(options, without_silent(*members, merged)) : Notes());
  return code == exit_well && own.watch.until_done && !is_idle ? exit_degraded : code;
}

int run_transfers(const Options& options, const TransfersOptions& own) {
  return show_repeatedly(options, own.watch, [&] { return show_transfers(options, own); });
}

}  // namespace

Command transfers_command() {
  return command_with<TransfersOptions>(
      {.name = "transfers",
       .summary = "Show the progress of changes that move data",
       .examples = R"(
  cluster-admin transfers --watch             show the progress every second
  cluster-admin transfers --wait              wait until no change is in progress)"},
      [](OptionList& list, TransfersOptions& own) {
        declare_watch(list, own.watch);
        list.add_flag("--wait", own.watch.until_done,
                      "repeat the output, and end when no change is in progress");
        list.add_flag("-a,--all", own.with_all,
                      "list all streams, including waiting and finished ones");
      },
      run_transfers);
}

}  // namespace coterie::admin_tool
