#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

// CLI11 is slow to compile. In this folder, only this file and command.cc include it.
#include <CLI/CLI.hpp>

#include "base/env/posix/descriptors.h"
#include "base/env/version.h"
#include "base/utf8.h"
#include "tools/cli/command_line.h"
#include "tools/cli/profile.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/first_node.h"

namespace {

using namespace coterie::admin_tool;

/// All commands, in the order of --help.
std::vector<Command> all_commands() {
  return {status_command(),  doctor_command(),        bundle_command(),        members_command(),
          ring_command(),    explain_command(),       handoff_command(),       repair_command(),
          verify_command(),  scrub_command(),         compact_command(),       join_command(),
          leave_command(),   replace_command(),       weight_command(),        zone_command(),
          site_command(),    replicas_command(),      remove_command(),        balance_command(),
          plan_command(),    commit_command(),        unstage_command(),       clear_command(),
          abort_command(),   pause_command(),         resume_command(),        autopilot_command(),
          drain_command(),   bucket_command(),        index_command(),         backup_command(),
          restore_command(), verify_backup_command(), force_lineage_command(), transfers_command(),
          rates_command(),   config_command(),        certificates_command(),  keys_command(),
          user_command(),    local_command()};
}

constexpr const char* exit_codes =
    "Exit codes: 0 done, all is well; 1 something is wrong, copies differ, or the command was "
    "refused; 2 the command line is wrong; 5 the node does not answer.";

void add_command(CLI::App& app, const Command& command, Options& options, std::string& profile) {
  const auto& about = command.about;
  auto* added = app.add_subcommand(
      about.name, about.summary + (about.details.empty() ? "" : "\n\n" + about.details));
  OptionList list(*added);
  command.declare(list);
  added
      ->add_option("-n,--node", options.node,
                   "the node to ask: its admin address (listen.admin), HOST:PORT, or its name; or "
                   "set COTERIE_ADMIN")
      ->default_str(options.usual_node)
      ->check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; });
  added->add_flag("--json", options.json, "print JSON; docs/reference/admin-api.md describes it");
  if (about.uses_profile()) coterie::tool::add_profile_option(*added, profile);
  if (about.logs_in) coterie::tool::add_access_options(*added, options.access);
  added->footer((about.examples.empty() ? "" : "Examples:" + about.examples + "\n\n") + exit_codes);
}

/// Refuses arguments that are not UTF-8, because all names in a cluster must be UTF-8.
std::optional<int> refuse_odd_bytes(const Options& options, const std::vector<std::string>& words) {
  const auto wrong = std::ranges::find_if_not(words, coterie::is_utf8);
  if (wrong == words.end()) return std::nullopt;
  std::string shown = *wrong;
  std::ranges::replace_if(
      shown, [](char c) { return static_cast<signed char>(c) < 0; }, '?');
  return complain(
      options, exit_usage,
      "\"" + shown + "\" is not UTF-8. Set the terminal and the variable LANG to UTF-8");
}

int run(const Command& command, Options& options, const std::string& profile) {
  try {
    if (command.about.uses_profile()) {
      if (const int code = choose_first_node(options, profile); code != exit_well) return code;
    }
    return command.run(options);
  } catch (const std::exception& error) {
    return not_understood(options, error.what());
  }
}

}  // namespace

int main(int argc, char** argv) {
  coterie::occupy_standard_streams();
  CLI::App app{
      "Shows the state of a Coterie cluster, and changes the cluster.\n\n"
      "Changes of the ring take three steps: stage them (join, leave, replace, weight, zone, "
      "remove), look at the plan, and commit it."};
  app.name("cluster-admin");
  app.require_subcommand(1);
  app.set_version_flag("--version", coterie::version_line("cluster-admin"));
  Options options;
  if (const char* door = std::getenv("COTERIE_ADMIN"); door != nullptr && *door != '\0') {
    options.usual_node = door;
  }
  options.node.clear();
  std::string profile;
  const auto commands = all_commands();
  std::string examples = "Examples:";
  for (const auto& command : commands) {
    add_command(app, command, options, profile);
    examples += command.about.examples;
  }
  app.footer(examples + "\n\n" + exit_codes);
  coterie::tool::speak_plainly(app);
  const auto words = coterie::tool::command_first(app, argc, argv);
  if (coterie::tool::complain_of_command(app, words)) return exit_usage;
  if (const auto code = coterie::tool::parse(app, words, exit_usage)) return *code;
  options.command = words.front();
  const auto command = std::ranges::find(commands, options.command,
                                         [](const Command& each) { return each.about.name; });
  if (!command->about.takes_any_bytes) {
    if (const auto code = refuse_odd_bytes(options, words)) return *code;
  }
  if (command->about.logs_in && !command->about.uses_profile()) {
    const auto ready = coterie::tool::complete_access(options.access);
    if (!ready) return usage_error(options, ready.error().message);
  }
  return run(*command, options, profile);
}
