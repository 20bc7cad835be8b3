// The commands that show, commit or drop the staged changes.

#include <cstdio>
#include <utility>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

struct PlanOptions {
  bool with_all = false;
};

int run_plan(const Options& options, const PlanOptions& own) {
  const auto asked = ask(options, changes_path);
  if (!asked) return asked.error();
  auto look = look_of(options);
  look.with_all = own.with_all;
  return show(options, asked->body, plan_view(for_people(options, asked->body), look));
}

struct CommitOptions {
  std::string hash;
  bool is_forced = false;
};

int run_commit(const Options& options, const CommitOptions& own) {
  const auto known = ask(options, changes_path);
  if (!known) return known.error();
  std::fputs(warnings_of(known->body, own.hash).c_str(), stderr);
  return begin_plan(options, own.hash, own.is_forced);
}

struct UnstageOptions {
  std::string node;
};

std::expected<std::string, int> id_of(const Options& options, const std::string& node) {
  const auto members = members_of(options);
  if (!members) return std::unexpected(members.error());
  return member_named(options, *members, node);
}

int run_unstage(const Options& options, const UnstageOptions& own) {
  const auto asked = ask(options, changes_path);
  if (!asked) return asked.error();
  // A new node whose join is only staged is not a member yet. So it is looked up among the staged
  // changes.
  const auto named = ask_names(options).find(own.node);
  const bool is_ambiguous = !named && named.error().code == ErrorCode::invalid_argument;
  const auto newcomer =
      is_ambiguous ? "" : staged_newcomer(asked->body, named ? named->id : own.node);
  const auto node = newcomer.empty() ? id_of(options, own.node) : newcomer;
  if (!node) return node.error();
  const Json order = {{"action", "unstage"}, {"node", *node}};
  const auto answer = tell_changes(options, order.dump());
  if (!answer) return answer.error();
  return show_with_notes(options, *answer,
                         staged_view(for_people(options, *answer), look_of(options)),
                         running_change_notes(options, *answer));
}

/// Returns notes on the changes that are staged at any member. The result is empty if the node does
/// not send the list of members.
Notes staged_elsewhere(const Options& options) {
  const auto status = ask_quietly(options, "/v1/status");
  if (!status || status->status != 200) return {};
  const auto members = members_in_status(options, status->body);
  return members ? staged_notes(options, *members) : Notes();
}

int run_clear(const Options& options) {
  const auto answer = tell_changes(options, R"({"action":"clear"})");
  if (!answer) return answer.error();
  Notes notes = running_change_notes(options, *answer);
  for (std::string& note : staged_elsewhere(options)) notes.push_back(std::move(note));
  return show_with_notes(options, *answer,
                         staged_view(for_people(options, *answer), look_of(options)), notes);
}

}  // namespace

Command plan_command() {
  return command_with<PlanOptions>(
      {.name = "plan",
       .summary = "Show the staged changes, and what they would do",
       .details = "The plan lists how much data moves, whether the disks have room, and whether "
                  "all quorums hold. Nothing changes before you commit it.",
       .examples = R"(
  cluster-admin plan                          show what the staged changes do)"},
      [](OptionList& list, PlanOptions& own) {
        list.add_flag("-a,--all", own.with_all, "list all pairs of nodes that exchange data");
      },
      run_plan);
}

Command commit_command() {
  return command_with<CommitOptions>(
      {.name = "commit",
       .summary = "Begin the staged changes",
       .details = "The nodes then move the data by themselves. The command is refused if the plan "
                  "is no longer valid; run plan again in that case.",
       .examples = R"(
  cluster-admin commit 5e12ab0934cd77ef       begin the changes of this plan)"},
      [](OptionList& list, CommitOptions& own) {
        list.add("HASH", own.hash, "hash of the plan, which the command plan shows",
                 {.is_required = true});
        list.add_flag("--force", own.is_forced, force_help);
      },
      run_commit);
}

Command unstage_command() {
  return command_with<UnstageOptions>(
      {.name = "unstage", .summary = "Drop the staged changes of one node"},
      [](OptionList& list, UnstageOptions& own) {
        list.add("NODE", own.node, node_help, {.is_required = true});
      },
      run_unstage);
}

Command clear_command() {
  return plain_command({.name = "clear", .summary = "Drop all staged changes"}, run_clear);
}

}  // namespace coterie::admin_tool
