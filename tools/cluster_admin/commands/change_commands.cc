// The commands for a change that is in progress: abort, pause and resume.

#include <cstdint>
#include <cstdio>
#include <vector>

#include "base/text/text.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

constexpr std::size_t change_digits_most = 19;

struct ChangeOptions {
  std::string change;  ///< the number of the change; may be empty if only one change is under way
};

/// Returns the number of the change that the user named. If the user named none, returns the only
/// change that is under way.
std::expected<std::uint64_t, int> change_of(const Options& options, const std::string& named) {
  if (!named.empty()) {
    const auto number = whole_number(named);
    if (number && named.size() <= change_digits_most) return *number;
    return std::unexpected(usage_error(
        options, "CHANGE must be the number of a change, which cluster-admin transfers shows"));
  }
  const auto asked = ask(options, changes_path);
  if (!asked) return std::unexpected(asked.error());
  std::vector<std::uint64_t> changes;
  const auto document = Json::parse(asked->body);
  for (const auto& change : document.at("changes")) {
    changes.push_back(change.at("change").get<std::uint64_t>());
  }
  if (changes.size() == 1) return changes.front();
  if (changes.empty()) {
    return std::unexpected(complain(options, exit_degraded, "no change is in progress"));
  }
  std::string all;
  for (const auto change : changes) all += (all.empty() ? "" : ", ") + std::to_string(change);
  return std::unexpected(
      usage_error(options, "several changes are in progress; give the number of one: " + all));
}

/// Tells a node to abort, pause or resume a change of owners, depending on which command the user
/// typed. Returns the number of the change.
std::expected<std::uint64_t, int> tell_change(const Options& options, const ChangeOptions& own) {
  const auto change = change_of(options, own.change);
  if (!change) return change;
  const Json order = {{"action", options.command}, {"change", *change}};
  const auto answer = tell_changes(options, order.dump());
  if (!answer) return std::unexpected(answer.error());
  if (options.json) std::printf("%s", answer->c_str());
  return *change;
}

int run_abort(const Options& options, const ChangeOptions& own) {
  const auto change = tell_change(options, own);
  if (!change) return change.error();
  if (options.json) return exit_well;
  const auto ring = ask(options, "/v1/ring");
  const auto without_data = ring ? without_data_text(ring->body, again(options)) : "";
  std::printf(
      "change %llu is being aborted; its partitions stay with their owners. To see the progress: "
      "cluster-admin transfers%s%s\n",
      static_cast<unsigned long long>(*change), again(options).c_str(), without_data.c_str());
  return exit_well;
}

int run_pause(const Options& options, const ChangeOptions& own) {
  const auto change = tell_change(options, own);
  if (!change) return change.error();
  const auto number = std::to_string(*change);
  if (!options.json) {
    std::printf("change %s is paused. To continue it: cluster-admin resume %s%s\n", number.c_str(),
                number.c_str(), again(options).c_str());
  }
  return exit_well;
}

int run_resume(const Options& options, const ChangeOptions& own) {
  const auto change = tell_change(options, own);
  if (!change) return change.error();
  if (!options.json) {
    std::printf("change %s continues. To see the progress: cluster-admin transfers%s\n",
                std::to_string(*change).c_str(), again(options).c_str());
  }
  return exit_well;
}

void declare_change(OptionList& list, ChangeOptions& own) {
  list.add("CHANGE", own.change, "number of the change; not needed if only one is in progress");
}

}  // namespace

Command abort_command() {
  return command_with<ChangeOptions>(
      {.name = "abort",
       .summary = "Undo a change that is in progress",
       .details = "This is possible until the cut-over. All partitions stay with their owners. A "
                  "node that was about to join stays a member without data."},
      declare_change, run_abort);
}

Command pause_command() {
  return command_with<ChangeOptions>(
      {.name = "pause", .summary = "Pause a change that is in progress"}, declare_change,
      run_pause);
}

Command resume_command() {
  return command_with<ChangeOptions>({.name = "resume", .summary = "Continue a paused change"},
                                     declare_change, run_resume);
}

}  // namespace coterie::admin_tool
