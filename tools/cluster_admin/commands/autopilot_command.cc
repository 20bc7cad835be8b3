#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/text/text.h"
#include "tools/cli/time_text.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/views/autopilot_views.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

constexpr const char* autopilot_path = "/v1/autopilot";

/// The settings are as the user typed them, and empty if they were not given.
struct AutopilotOptions {
  std::string action;
  std::string join;
  std::string replace_after;
  std::string balance;
  std::string dry_run;
  std::string move_per_day;
  std::string patience;
  bool with_all = false;
};

/// A number without a unit is refused: 30 seconds in place of 30 minutes would remove a node that
/// only reboots.
Result<std::int64_t> policy_seconds(const std::string& option, const std::string& text) {
  const auto wrong = [&option](const std::string& why) {
    return fail(ErrorCode::invalid_argument, option + ": " + why);
  };
  const std::chrono::seconds second(1);
  const auto time = tool::parse_time(text, second);
  if (!time) return wrong(time.error().message);
  if (*time < second) return wrong("the shortest time is 1s");
  if (tool::is_bare_number(text)) return wrong("the unit is missing; write it like 30m or 2h");
  if ((*time % second).count() != 0) return wrong(text + " is not a whole number of seconds");
  return *time / second;
}

Result<Json> policy_order(const AutopilotOptions& own) {
  Json order = Json::object();
  if (!own.join.empty()) order["join"] = own.join == "on";
  if (!own.balance.empty()) order["balance"] = own.balance == "on";
  if (!own.dry_run.empty()) order["dry_run"] = own.dry_run == "on";
  if (own.replace_after == "off") {
    order["replace_after_seconds"] = 0;
  } else if (!own.replace_after.empty()) {
    auto seconds = policy_seconds("--replace-after", own.replace_after);
    if (!seconds) return fail(seconds.error().code, seconds.error().message + "; off means never");
    order["replace_after_seconds"] = *seconds;
  }
  if (!own.patience.empty()) {
    auto seconds = policy_seconds("--patience", own.patience);
    if (!seconds) return std::unexpected(std::move(seconds.error()));
    order["patience_seconds"] = *seconds;
  }
  if (std::string_view text = own.move_per_day; !text.empty()) {
    if (text.ends_with('%')) text.remove_suffix(1);
    const auto percent = whole_number(text);
    if (!percent) {
      return fail(ErrorCode::invalid_argument,
                  "--move-per-day: write a whole number of percent, like 50%");
    }
    order["move_per_day_percent"] = *percent;
  }
  return order;
}

Notes policy_notes(const Options& options, const AutopilotOptions& own, const std::string& answer) {
  Notes out;
  if (own.dry_run == "on" || own.join == "off" || own.balance == "off" ||
      own.replace_after == "off") {
    const auto changes = ask_quietly(options, changes_path);
    if (changes) out = running_change_notes(options, changes->body);
  }
  // Only the JSON needs this note, because the text output already shows the mode.
  if (options.json && Json::parse(answer).at("mode") == "advises") {
    out.emplace_back("the autopilot only advises. To let it act, set --dry-run=off");
  }
  return out;
}

int run_autopilot(const Options& options, const AutopilotOptions& own) {
  const auto order = policy_order(own);
  if (!order) return usage_error(options, order.error().message);
  if (own.action.empty() != order->empty()) {
    return usage_error(
        options, order->empty() ? "autopilot set needs a setting, such as --join on"
                                : "to change a setting, write: cluster-admin autopilot set ...");
  }
  if (const int code = check_autopilot_support(options); code != exit_well) return code;
  auto look = look_of(options);
  look.with_all = own.with_all;
  if (own.action.empty()) {
    const auto asked = ask(options, autopilot_path);
    if (!asked) return asked.error();
    return show(options, asked->body, autopilot_view(for_people(options, asked->body), look));
  }
  const auto answer = tell_node(options, autopilot_path, order->dump());
  if (!answer) return answer.error();
  return show_with_notes(options, *answer, policy_view(for_people(options, *answer), look),
                         policy_notes(options, own, *answer));
}

void declare_autopilot(OptionList& list, AutopilotOptions& own) {
  const OptionRule text{.may_be_empty = false};
  const OptionRule on_or_off{.choices = {"on", "off"}, .may_be_empty = false};
  list.add("ACTION", own.action, "set: change the settings that are given, and keep the others",
           {.choices = {"set"}});
  list.add("--join", own.join, "let new, empty nodes join", on_or_off);
  list.add("--replace-after", own.replace_after,
           "replace or remove a node that has been dead for this time, like 30m; or off", text);
  list.add("--balance", own.balance, "even out bytes and requests, and relieve full disks",
           on_or_off);
  list.add("--dry-run", own.dry_run,
           "from now on, the whole autopilot only advises; --dry-run=off lets it act",
           {.choices = {"on", "off"}, .value_if_missing = "on", .may_be_empty = false});
  list.add("--move-per-day", own.move_per_day,
           "the share of all data that may move in 24 hours; at first 100%", text);
  list.add("--patience", own.patience,
           "for how long the load must be uneven before it is balanced; at first 10m", text);
  list.add_flag("-a,--all", own.with_all, "list all actions that the cluster remembers");
}

}  // namespace

Command autopilot_command() {
  return command_with<AutopilotOptions>(
      {.name = "autopilot",
       .summary = "Let the cluster grow, heal and balance by itself",
       .details = "Without ACTION, the command shows what the autopilot has done and why, what it "
                  "would do next, and what holds it back. The autopilot is off until you set it.",
       .examples = R"(
  cluster-admin autopilot                     show its actions and its next step
  cluster-admin autopilot set --join on --replace-after 30m --balance on
  cluster-admin autopilot set --dry-run       let it only advise)"},
      declare_autopilot, run_autopilot);
}

}  // namespace coterie::admin_tool
