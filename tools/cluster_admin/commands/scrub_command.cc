#include "tools/cluster_admin/commands/scrub_command.h"

#include <algorithm>
#include <cstdint>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/cluster_admin/views/transfer_views.h"

namespace coterie::admin_tool {
namespace {

std::string state_of(const Json& node) {
  const auto& walk = node.at("walk");
  if (!walk.is_null()) {
    std::string out = with_commas(number(walk, "partitions_done")) + " of " +
                      with_commas(number(walk, "partitions")) + " partitions";
    if (!walk.at("left_s").is_null()) out += ", " + seconds_text(number(walk, "left_s")) + " left";
    return out;
  }
  const auto& last = node.at("last");
  if (last.is_null()) return "never";
  const auto ago = node.at("now_ms").get<std::int64_t>() - last.at("ended_ms").get<std::int64_t>();
  return "ended " +
         seconds_text(static_cast<std::uint64_t>(std::max<std::int64_t>(0, ago / 1000))) + " ago";
}

Cell bad(std::uint64_t count) {
  return {with_commas(count), count > 0 ? Color::warning : Color::none};
}

Rendered scrub_rendered(const Json& merged, bool use_color) {
  Table table({{"node"},
               {"scrub"},
               {"records", true},
               {"read", true},
               {"bad records", true},
               {"trees repaired", true},
               {"unreadable", true},
               {"to refill", true}});
  Rendered out;
  std::string troubles;
  for (const auto& node : merged.at("nodes")) {
    const auto& name = node.at("name").get<std::string>();
    const auto& found = node.at("walk").is_null() ? node.at("last") : node.at("walk");
    const auto of = [&found](const char* field) {
      return found.is_null() ? std::uint64_t{0} : number(found, field);
    };
    const auto waiting = number(node, "damaged_waiting");
    table.add({{name},
               {state_of(node)},
               {with_commas(of("records"))},
               {bytes_text(of("bytes"))},
               bad(of("damaged")),
               bad(of("leaves_wrong")),
               bad(of("unreadable")),
               bad(waiting)});
    const bool is_well = of("damaged") + of("leaves_wrong") + of("unreadable") + waiting == 0;
    out.is_well = out.is_well && is_well;
    const auto trouble = node.at("last_trouble").get<std::string>();
    if (!is_well && !trouble.empty()) {
      troubles.append(name).append(": ").append(trouble).append("\n");
    }
  }
  out.text = table.text(use_color) + (troubles.empty() ? "" : "\n" + troubles);
  out.is_well = out.is_well && merged.at("silent").empty();
  return out;
}

struct ScrubOptions {
  std::string target;
  bool is_status = false;
  bool is_cancel = false;
};

/// Makes nodes read all their records to find damaged ones, and waits until they finish.
int run_scrub(const Options& options, const ScrubOptions& own) {
  if (own.is_status && own.is_cancel) {
    return usage_error(options, "give --status or --cancel, not both");
  }
  const auto members = asked_members(options, own.target);
  if (!members) return members.error();
  if (own.is_status) return show(options, answers_of(*members, "/v1/scrub"), scrub_view);
  if (own.is_cancel) return cancel_work(options, *members, "/v1/scrub", "shards", "scrub");
  const auto told = tell(options, *members, "/v1/scrub", R"({"action":"scrub"})", "shards");
  if (told.code != exit_well) return told.code;
  const auto merged = wait_for_end(
      options, *members, "/v1/scrub",
      [&told](const std::string& answers) { return scrub_progress(answers, told.ids); });
  if (!merged) return merged.error();
  return show_with_notes(options, *merged, scrub_view,
                         own.target.empty() ? absent_member_notes(*members) : Notes());
}

}  // namespace

std::expected<Members, int> asked_members(const Options& options, const std::string& target) {
  auto members = members_of(options);
  if (!members || target.empty()) return members;
  const auto id = member_named(options, *members, target);
  if (!id) return std::unexpected(id.error());
  const auto at = std::ranges::find(members->ids, *id);
  if (at == members->ids.end()) {
    return std::unexpected(
        complain(options, exit_unreachable,
                 "node " + target + " is not alive, or is not a member of the cluster"));
  }
  const Address door = members->doors[static_cast<std::size_t>(at - members->ids.begin())];
  members->ids = {*id};
  members->doors = {door};
  return members;
}

Result<Rendered> scrub_view(const std::string& merged, bool use_color) {
  return read_document(merged, [&](const Json& document) {
    auto out = scrub_rendered(document, use_color);
    out.text += silent_text(merged, use_color);
    return out;
  });
}

Result<Progress> scrub_progress(const std::string& merged, const std::vector<std::string>& ids) {
  return read_document(merged, [&](const Json& document) {
    Progress out{.silent = document.at("silent").size()};
    for (const auto& node : document.at("nodes")) {
      const bool is_asked = std::ranges::find(ids, node.at("node").get<std::string>()) != ids.end();
      if (is_asked && !node.at("walk").is_null()) out.is_over = false;
      if (!out.line.empty()) out.line += "; ";
      out.line += node.at("name").get<std::string>();
      out.line += ' ';
      out.line += state_of(node);
    }
    return out;
  });
}

Command scrub_command() {
  return command_with<ScrubOptions>(
      {.name = "scrub",
       .summary = "Check all records on disk, refill damaged ones",
       .details = "Nodes also do this by themselves once a week. The command waits for the end; "
                  "Ctrl-C ends only the command, not the scrub.",
       .examples = R"(
  cluster-admin scrub                         check all records on disk
  cluster-admin scrub --status                show the progress or last result)"},
      [](OptionList& list, ScrubOptions& own) {
        list.add("TARGET", own.target,
                 "check only this node: its name, its id, or the first digits of its id");
        list.add_flag("--status", own.is_status,
                      "only show the progress, or the result of the last scrub");
        list.add_flag("--cancel", own.is_cancel, "stop the scrub that is in progress");
      },
      run_scrub);
}

}  // namespace coterie::admin_tool
