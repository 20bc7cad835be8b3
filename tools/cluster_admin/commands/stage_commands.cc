// The commands that stage a change of the ring. The node given by --node stores the staged change
// until the user commits it.

#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/commands/removal.h"
#include "tools/cluster_admin/views/autopilot_views.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/name_views.h"

namespace coterie::admin_tool {
namespace {

constexpr int new_plans_most = 3;
constexpr const char* yes_help = "show the plan and commit it at once, if it has no problem";
constexpr const char* newcomer_help = "gossip address (listen.gossip) of the new node, HOST:PORT";

/// Returns the order that tells a node to stage a change. The kind of the change is the name of the
/// command that the user typed, such as "join".
Json stage_order(const Options& options) {
  return {{"action", "stage"}, {"what", options.command}};
}

/// Returns the order that tells a node to stage a change of one member. If it is unclear which
/// member is meant, prints an error and returns the exit code.
std::expected<Json, int> stage_order(const Options& options, const std::string& node) {
  const auto members = members_of(options);
  if (!members) return std::unexpected(members.error());
  const auto id = member_named(options, *members, node);
  if (!id) return std::unexpected(id.error());
  Json order = stage_order(options);
  order["node"] = *id;
  return order;
}

/// The ring may have changed since the plan in `known` was made. If the same staged change has a
/// new plan without problems, this prints it, updates `known`, and returns its hash.
std::optional<std::string> plan_again(const Options& options, const PlanLook& look, Json& known) {
  const auto fetched = ask_quietly(options, changes_path);
  if (!fetched || fetched->status != 200) return std::nullopt;
  const auto view = plan_view(for_people(options, fetched->body), look);
  if (!view || !view->is_well) return std::nullopt;
  const Json now = Json::parse(fetched->body);
  if (now.at("staged") != known.at("staged") || now.at("plan").is_null() ||
      now.at("plan").at("hash") == known.at("plan").at("hash")) {
    return std::nullopt;
  }
  if (!options.json) std::printf("the ring has changed meanwhile\n%s", view->text.c_str());
  known = now;
  return known.at("plan").at("hash").get<std::string>();
}

/// Handles --yes: prints the plan and commits the change that was just staged. It does not commit
/// if other changes are staged, too. A plan with problems is committed only if `is_forced` is true.
int commit_staged(const Options& options, const std::string& document, bool is_forced) {
  const Json known = Json::parse(document, nullptr, false);
  auto look = look_of(options);
  look.is_begun_now = known.is_object() && known.contains("staged") && known["staged"].size() == 1;
  const auto view = plan_view(for_people(options, document), look);
  if (!view) return show(options, document, view);
  if (!options.json) std::fputs(view->text.c_str(), stdout);
  std::fflush(stdout);
  Json json = Json::parse(document);
  if (json.at("staged").size() > 1) {
    return complain(options, exit_degraded,
                    "not committed: other changes were staged before. Check the plan above, then "
                    "commit it");
  }
  if (json.at("plan").is_null() || (!view->is_well && !is_forced)) {
    return complain(options, exit_degraded,
                    "not committed, because of the problems above. The change stays staged");
  }
  int tries = 0;
  return begin_plan(options, json.at("plan").at("hash").get<std::string>(), is_forced, [&] {
    return ++tries <= new_plans_most ? plan_again(options, look, json) : std::nullopt;
  });
}

/// Prints a /v1/changes document after a change was staged. The text says already that nothing is
/// committed, so only the JSON needs the note.
int show_staged(const Options& options, const std::string& document, const Result<Rendered>& view) {
  Notes notes;
  if (options.json && !Json::parse(document).at("staged").empty()) {
    notes.push_back("the change is only staged. " + commit_advice(options));
  }
  return show_with_notes(options, document, view, notes);
}

/// The options of all these commands. Each command declares only those that it takes.
struct StageOptions {
  std::string node;
  std::string address;
  std::string weight;
  std::string zone;
  std::string value;  ///< for the commands `weight`, `zone` and `site`
  std::vector<std::string> counts;
  bool is_dead = false;
  bool resets = false;
  bool is_sure = false;
  bool is_forced = false;
};

/// Stages a change, and with --yes also commits it.
int stage(const Options& options, Json order, const StageOptions& own) {
  if (own.is_forced) order["force"] = true;
  const auto answer = tell_changes(options, order.dump());
  if (!answer) return answer.error();
  if (own.is_sure) return commit_staged(options, *answer, own.is_forced);
  return show_staged(options, *answer, staged_view(for_people(options, *answer), look_of(options)));
}

int run_join(const Options& options, const StageOptions& own) {
  Json order = stage_order(options);
  order["address"] = own.address;
  if (!own.weight.empty()) order["weight"] = own.weight;
  if (!own.zone.empty()) order["zone"] = own.zone;
  return stage(options, std::move(order), own);
}

int run_leave(const Options& options, const StageOptions& own) {
  auto order = stage_order(options, own.node);
  if (!order) return order.error();
  return stage(options, *std::move(order), own);
}

int run_replace(const Options& options, const StageOptions& own) {
  auto order = stage_order(options, own.node);
  if (!order) return order.error();
  (*order)["address"] = own.address;
  if (!own.zone.empty()) (*order)["zone"] = own.zone;
  if (own.is_dead) (*order)["dead"] = true;
  return stage(options, *std::move(order), own);
}

int run_value(const Options& options, const StageOptions& own) {
  auto order = stage_order(options, own.node);
  if (!order) return order.error();
  (*order)[options.command] = own.value;
  return stage(options, *std::move(order), own);
}

int run_replicas(const Options& options, const StageOptions& own) {
  Json order = stage_order(options);
  std::string text;
  for (const std::string& count : own.counts) text += (text.empty() ? "" : " ") + count;
  order["replicas"] = text;
  return stage(options, std::move(order), own);
}

int run_remove(const Options& options, const StageOptions& own) {
  auto order = stage_order(options, own.node);
  if (!order) return order.error();
  const auto node = order->at("node").get<std::string>();
  if (const auto code = confirm_removal(options, node, own.is_sure); code != exit_well) return code;
  if (own.is_forced) (*order)["force"] = true;
  const auto answer = tell_changes(options, order->dump());
  if (!answer) return answer.error();
  auto look = look_of(options);
  const NodeNames names = ask_names(options);
  look.removed = names.label(node) == names.name_of(node) ? names.name_of(node) : node;
  const int code = show_staged(options, *answer, staged_view(with_names(*answer, names), look));
  if (code != exit_well || !own.is_sure || Json::parse(*answer).at("staged").empty()) return code;
  // --yes commits other changes, but not a removal, because older scripts commit it themselves.
  return complain(options, exit_well,
                  "the node is not removed yet: for remove, --yes only skips the question. What is "
                  "staged needs `cluster-admin plan`, and then `cluster-admin commit HASH`");
}

int run_balance(const Options& options, const StageOptions& own) {
  if (const int code = check_autopilot_support(options); code != exit_well) return code;
  Json order = stage_order(options);
  if (own.resets) {
    order["reset"] = true;
    return stage(options, std::move(order), own);
  }
  const auto answer = tell_changes(options, order.dump());
  if (!answer) return answer.error();
  const std::string named = for_people(options, *answer);
  const auto loads = balancing_view(named, look_of(options));
  if (!loads || Json::parse(*answer).at("staged").empty()) return show(options, *answer, loads);
  if (!options.json) std::printf("%s\n", loads->text.c_str());
  if (own.is_sure) return commit_staged(options, *answer, false);
  return show_staged(options, *answer, staged_view(named, look_of(options)));
}

}  // namespace

Command join_command() {
  return command_with<StageOptions>(
      {.name = "join",
       .summary = "Stage a change: a new node joins the cluster",
       .details = "The new node must be running with an empty data directory and without "
                  "cluster.initial_members.",
       .examples = R"(
  cluster-admin join 10.0.0.4:7402            stage a node, by its gossip address)"},
      [](OptionList& list, StageOptions& own) {
        list.add("ADDRESS", own.address, newcomer_help, {.is_required = true});
        list.add("--weight", own.weight,
                 "weight of the node, instead of its own setting node.weight");
        list.add("--zone", own.zone, "zone of the node, instead of its own setting node.zone");
        list.add_flag("--yes", own.is_sure, yes_help);
      },
      run_join);
}

Command leave_command() {
  return command_with<StageOptions>(
      {.name = "leave",
       .summary = "Stage a change: a node leaves the cluster",
       .details = "After the commit, the node hands over all its data. You can stop it when the "
                  "change has ended.",
       .examples = R"(
  cluster-admin leave 1f0c --yes              take a node out of the cluster)"},
      [](OptionList& list, StageOptions& own) {
        list.add("NODE", own.node, node_help, {.is_required = true});
        list.add_flag("--yes", own.is_sure, yes_help);
        list.add_flag("--force", own.is_forced, force_help);
      },
      run_leave);
}

Command replace_command() {
  return command_with<StageOptions>(
      {.name = "replace",
       .summary = "Stage a change: a new node replaces another",
       .details = "The new node takes over everything that NODE owns."},
      [](OptionList& list, StageOptions& own) {
        list.add("NODE", own.node, node_help, {.is_required = true});
        list.add("ADDRESS", own.address, newcomer_help, {.is_required = true});
        list.add("--zone", own.zone, "zone of the new node, instead of its own setting node.zone");
        list.add_flag("--dead", own.is_dead, "NODE is dead and will never come back");
        list.add_flag("--yes", own.is_sure, yes_help);
      },
      run_replace);
}

Command weight_command() {
  return command_with<StageOptions>(
      {.name = "weight",
       .summary = "Stage a change: a node gets another weight",
       .details = "The weight says how much data the node gets, compared with the others."},
      [](OptionList& list, StageOptions& own) {
        list.add("NODE", own.node, node_help, {.is_required = true});
        list.add(
            "WEIGHT", own.value,
            "the new weight, 1 to 10000; a node with weight 2 holds twice as much as one with 1",
            {.is_required = true});
        list.add_flag("--yes", own.is_sure, yes_help);
      },
      run_value);
}

Command zone_command() {
  return command_with<StageOptions>(
      {.name = "zone",
       .summary = "Stage a change: a node gets another zone",
       .details = "Nodes that may fail together, such as those of a rack, form a zone. The copies "
                  "of a record are spread over zones."},
      [](OptionList& list, StageOptions& own) {
        list.add("NODE", own.node, node_help, {.is_required = true});
        list.add("ZONE", own.value, "name of the new zone", {.is_required = true});
        list.add_flag("--yes", own.is_sure, yes_help);
      },
      run_value);
}

Command site_command() {
  return command_with<StageOptions>(
      {.name = "site",
       .summary = "Stage a change: a member gets a site",
       .details = "This divides a cluster that has no sites yet. A new node gets its site from its "
                  "setting node.site."},
      [](OptionList& list, StageOptions& own) {
        list.add("NODE", own.node, node_help, {.is_required = true});
        list.add("SITE", own.value, "name of the site", {.is_required = true});
        list.add_flag("--yes", own.is_sure, yes_help);
      },
      run_value);
}

Command replicas_command() {
  return command_with<StageOptions>(
      {.name = "replicas",
       .summary = "Stage a change: each record gets more or fewer copies",
       .details = "The cluster serves requests meanwhile. R and W of the buckets follow the new "
                  "number; the plan shows how. You can stage joins before it and leaves after it, "
                  "and commit all together.",
       .examples = R"(
  cluster-admin replicas 3 --yes              keep three copies of each record
  cluster-admin replicas east=3 west=3        keep three copies in each of two sites)"},
      [](OptionList& list, StageOptions& own) {
        list.add("N", own.counts,
                 "the new number of copies, 1 to 7, or SITE=N for each site, up to 9 in all; each "
                 "copy needs a node of its own",
                 {.is_required = true});
        list.add_flag("--yes", own.is_sure, yes_help);
      },
      run_replicas);
}

Command remove_command() {
  return command_with<StageOptions>(
      {.name = "remove",
       .summary = "Stage a change: a dead node is removed for good",
       .details = "The command first says what is lost with the node. To take out a node that is "
                  "alive, use leave."},
      [](OptionList& list, StageOptions& own) {
        list.add("NODE", own.node, node_help, {.is_required = true});
        list.add_flag("--yes", own.is_sure,
                      "do not ask for confirmation; you still commit the plan");
        list.add_flag("--force", own.is_forced, force_help);
      },
      run_remove);
}

Command balance_command() {
  return command_with<StageOptions>(
      {.name = "balance",
       .summary = "Stage a change: even out bytes and requests",
       .details = "The command measures all partitions, and stages the moves that relieve busy or "
                  "full nodes. Run it while the usual load is on the cluster.",
       .examples = R"(
  cluster-admin balance                       show the load, and stage the moves)"},
      [](OptionList& list, StageOptions& own) {
        list.add_flag("--reset", own.resets,
                      "undo all balancing: each node gets as many partitions as its weight says");
        list.add_flag("--yes", own.is_sure, yes_help);
      },
      run_balance);
}

}  // namespace coterie::admin_tool
