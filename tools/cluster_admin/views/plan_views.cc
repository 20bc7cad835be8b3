#include "tools/cluster_admin/views/plan_views.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <vector>

#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/stream_views.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

constexpr std::size_t pairs_shown = 16;
constexpr std::size_t id_digits = 32;
constexpr std::size_t name_digits = 8;

std::string percent(const Json& share) {
  return with_digits(share.get<double>() * 100, 1) + " %";
}

/// Describes how a plan changes the number of copies, and each bucket's R and W. Returns an empty
/// string if the plan is not a resize.
std::string resize_lines(const Json& plan) {
  const Json resize = plan.value("resize", Json());
  if (resize.is_null()) return "";
  const auto copies = [&resize](const std::string& when) {
    return resize.value("sites_" + when, resize.at("replicas_" + when).dump());
  };
  std::string out =
      "\ncopies of each record: " + copies("before") + " now, " + copies("after") + " after\n";
  for (const auto& bucket : resize.at("buckets")) {
    out += "  bucket " + bucket.at("name").get<std::string>() +
           ": R=" + bucket.at("r_before").dump() + " W=" + bucket.at("w_before").dump() +
           " now, R=" + bucket.at("r_after").dump() + " W=" + bucket.at("w_after").dump() +
           " after\n";
  }
  return out;
}

/// Returns how many copies a plan transfers. A resize sends copies to existing owners, too.
std::uint64_t copies_to_move(const Json& plan) {
  std::uint64_t copies = 0;
  if (plan.value("resize", Json()).is_null()) {
    for (const auto& node : plan.at("nodes")) copies += number(node, "gained");
  } else {
    for (const auto& pair : plan.at("pairs")) copies += number(pair, "partitions");
  }
  return copies;
}

std::string name_of(const Json& id) {
  return shown_node(id.get<std::string>());
}

std::string signed_count(const Json& node, const char* field, const char* sign) {
  const auto count = number(node, field);
  return count == 0 ? "" : sign + with_commas(count);
}

bool contains(const Json& list, const Json& value) {
  return std::ranges::find(list, value) != list.end();
}

/// Returns "joins", "leaves" or "dead" if the plan adds or removes the node, and otherwise an empty
/// string.
std::string fate_of(const Json& plan, const Json& node) {
  if (contains(plan.at("removed"), node.at("id"))) return "dead";
  if (node.value("witness", false)) return "";
  if (node.at("fair_before") == 0.0) return "joins";
  return node.at("fair_after") == 0.0 ? "leaves" : "";
}

std::string nodes_table(const Json& plan, bool use_color) {
  Table table({{"node"},
               {"zone"},
               {"parts", true},
               {"after", true},
               {"gets", true},
               {"gives", true},
               {"share", true},
               {"after", true},
               {"needs disk", true},
               {"free disk", true},
               {""}});
  for (const auto& node : plan.at("nodes")) {
    const auto& free = node.at("bytes_free");
    const auto needed = number(node, "bytes_needed");
    const bool has_room = node.at("has_room").get<bool>();
    table.add({{node.at("name").get<std::string>()},
               {zone_text(node)},
               {with_commas(number(node, "partitions_before"))},
               {with_commas(number(node, "partitions_after"))},
               {signed_count(node, "gained", "+")},
               {signed_count(node, "lost", "-")},
               {percent(node.at("share_before"))},
               {percent(node.at("share_after"))},
               {needed == 0 ? "" : bytes_text(needed), has_room ? Color::none : Color::bad},
               {free.is_null() ? "" : bytes_text(free.get<std::uint64_t>())},
               {fate_of(plan, node)}});
  }
  return table.text(use_color);
}

/// Returns a note that breaks the "needs disk" column down into data, logs and reserved free space.
std::string disk_needed(const Json& plan) {
  std::uint64_t all = 0;
  std::uint64_t log = 0;
  std::uint64_t spare = 0;
  for (const auto& node : plan.at("nodes")) {
    all += number(node, "bytes_needed");
    log += number(node, "bytes_for_log");
    spare += number(node, "bytes_to_spare");
  }
  if (log + spare == 0) return "";
  return "needed disk: " + bytes_text(all - log - spare) + " for data, " + bytes_text(log) +
         " for logs, " + bytes_text(spare) + " in reserve\n";
}

std::string pairs_table(const Json& plan, const PlanLook& look) {
  std::vector<Json> pairs(plan.at("pairs").begin(), plan.at("pairs").end());
  if (pairs.empty()) return "";
  std::ranges::stable_sort(pairs, [](const Json& a, const Json& b) {
    return std::pair(number(a, "bytes"), number(a, "partitions")) >
           std::pair(number(b, "bytes"), number(b, "partitions"));
  });
  Table table({{"from"}, {"to"}, {"parts", true}, {"bytes", true}});
  const std::size_t shown =
      look.with_all ? pairs.size() : std::min<std::size_t>(pairs.size(), pairs_shown);
  for (std::size_t i = 0; i < shown; ++i) {
    const auto bytes = number(pairs[i], "bytes");
    table.add({{name_of(pairs[i].at("source"))},
               {name_of(pairs[i].at("new_owner"))},
               {with_commas(number(pairs[i], "partitions"))},
               {bytes == 0 ? "" : bytes_text(bytes)}});
  }
  std::string out = "\n" + table.text(look.use_color);
  if (shown < pairs.size()) {
    out += "and " + counted(pairs.size() - shown, "more pair") +
           ". To see all: cluster-admin plan --all" + look.again + "\n";
  }
  return out;
}

std::string summary(const Json& plan) {
  const auto changing = number(plan, "changing");
  if (changing == 0) return "\nno partition changes owners, so no data moves\n";
  const std::uint64_t copies = copies_to_move(plan);
  std::string out = resize_lines(plan) + "\n" + with_commas(changing) + " of " +
                    counted(number(plan, "partitions"), "partition") + " change owners";
  if (const auto reordered = number(plan, "reordered"); reordered > 0) {
    out += " (" + with_commas(reordered) + " of them only the order of the owners)";
  }
  out += "\nto move: " + (copies == 1 ? std::string("1 copy") : with_commas(copies) + " copies");
  const auto bytes = number(plan, "bytes");
  if (bytes > 0) out += ", " + bytes_text(bytes);
  if (plan.contains("bytes_between_sites")) {
    out += " (" + bytes_text(number(plan, "bytes_between_sites")) + " between sites)";
  }
  const auto time = [&plan](const char* field) {
    return seconds_text(static_cast<std::uint64_t>(plan.at(field).get<double>()) + 1);
  };
  if (bytes > 0 && !plan.value("seconds_most", Json()).is_null()) {
    out += ", in " + time("seconds_least") + " to " + time("seconds_most");
  } else if (!plan.at("seconds").is_null()) {
    out += ", about " + time("seconds");
  } else if (bytes > 0) {
    out += "; no speed has been measured yet";
    if (plan.contains("seconds_least") && !plan.at("seconds_least").is_null())
      out += ", but streams.bytes_per_second allows no less than " + time("seconds_least");
  }
  return out + "\n";
}

/// Returns a line that says how many copies cannot move until the changes in progress have
/// finished.
std::string left_for_later(const Json& plan) {
  const auto copies = number(plan, "left_for_later");
  if (copies == 0) return "";
  return (copies == 1 ? std::string("1 more copy") : with_commas(copies) + " more copies") +
         " can move only when the changes in progress have ended. Then run: cluster-admin plan\n";
}

/// Returns the load of the fullest node, such as "1.250 of its fair share now (1f0c77aa)". The
/// node's name is left out if the node has no more than its fair share.
std::string fullest(const Json& plan, const std::string& when) {
  const auto load = plan.at("skew_" + when).get<double>();
  const auto node = plan.value("fullest_" + when, "");  // Older builds do not send this field.
  const bool is_named = load > 1.0005 && !node.empty();
  return with_digits(load, 3) + (when == "before" ? " of its fair share now" : " after") +
         (is_named ? " (" + shown_node(node) + ")" : "");
}

/// Returns a line that says how full the fullest disk is, before and after the change. A disk's
/// size is taken to be the node's data plus the free space.
std::string fullest_disk(const Json& plan) {
  const auto most = [&plan](bool with_needed) {
    std::pair<double, std::string> out;
    for (const auto& node : plan.at("nodes")) {
      if (node.value("bytes_held", Json()).is_null() || node.at("bytes_free").is_null()) continue;
      const auto held = node.at("bytes_held").get<double>();
      const double room = held + node.at("bytes_free").get<double>();
      const double taken = held + (with_needed ? node.at("bytes_needed").get<double>() : 0);
      if (room > 0) out = std::max(out, {taken / room, node.at("name").get<std::string>()});
    }
    return out;
  };
  const auto [before, fullest_before] = most(false);
  const auto [after, fullest_after] = most(true);
  if (fullest_before.empty()) return "";
  return "fullest disk: " + with_digits(before * 100, 1) + " % of its space used now (" +
         fullest_before + "), " + with_digits(after * 100, 1) + " % after (" + fullest_after +
         ")\n";
}

/// After balancing, the number of a node's partitions says little about how full it is.
std::string fullest_line(const Json& plan) {
  // Older builds do not send these fields.
  if (plan.value("tilted_after", false)) {
    return "the shares count partitions, and follow the measured load. To see the load: "
           "cluster-admin autopilot\n";
  }
  if (plan.value("tilted_before", false)) {
    return "the shares follow the weights again, and no longer the measured load\n";
  }
  return "fullest node: " + fullest(plan, "before") + ", " + fullest(plan, "after") + "\n";
}

std::string balance(const Json& plan) {
  return fullest_line(plan) + fullest_disk(plan) +
         "partitions in too few zones: " + with_commas(number(plan, "zones_violated_before")) +
         " now, " + with_commas(number(plan, "zones_violated_after")) + " after\n";
}

std::string may_fail_text(std::uint64_t nodes) {
  return nodes == 0 ? "no node" : "any " + counted(nodes, "node");
}

/// Reports whether quorums hold at each step of the plan, and how many node failures each step
/// tolerates. Returns a short summary if all steps are alike, and a table otherwise.
std::string quorums(const Json& plan, bool use_color) {
  const auto& steps = plan.at("steps");
  std::string names;
  bool is_well = true;
  bool is_alike = true;
  for (const auto& step : steps) {
    names += (names.empty() ? "" : ", ") + step.at("step").get<std::string>();
    is_well = is_well && step.at("holds").get<bool>();
    is_alike = is_alike && step.at("may_fail") == steps.front().at("may_fail");
  }
  if (is_well && steps.size() == 1) {
    return "all quorums hold, and " + may_fail_text(number(steps.front(), "may_fail")) +
           " may fail\n";
  }
  if (is_well && is_alike && !steps.empty()) {
    return "all quorums hold at every step (" + names + "),\n  and " +
           may_fail_text(number(steps.front(), "may_fail")) + " may fail at each\n";
  }
  Table table({{"step"},
               {"quorums"},
               {"may fail"},
               {"no writes", true},
               {"no reads", true},
               {"reads may miss", true}});
  const auto bad = [](std::uint64_t count) -> Cell {
    if (count == 0) return {};
    return {counted(count, "part"), Color::bad};
  };
  for (const auto& step : steps) {
    const bool holds = step.at("holds").get<bool>();
    table.add({{step.at("step").get<std::string>()},
               {holds ? "hold" : "NOT KEPT", holds ? Color::good : Color::bad},
               {may_fail_text(number(step, "may_fail"))},
               bad(number(step, "without_writes")),
               bad(number(step, "without_reads")),
               bad(number(step, "not_met"))});
  }
  return "\n" + table.text(use_color);
}

/// Says for each step which sites may fail. Returns an empty string for a cluster without sites.
std::string site_lines(const Json& plan) {
  std::string out;
  for (const auto& step : plan.at("steps")) {
    if (!step.contains("sites_that_may_fail")) return "";
    std::string names;
    for (const auto& site : step.at("sites_that_may_fail")) {
      names += (names.empty() ? "" : " or ") + site.get<std::string>();
    }
    out +=
        "  " + step.at("step").get<std::string>() + ": " + (names.empty() ? "none" : names) + "\n";
  }
  return out.empty() ? ""
                     : "the site that may fail while a majority of all copies is left:\n" + out;
}

/// Returns a warning if the cluster keeps only one copy of its data, and otherwise an empty string.
std::string copies_line(const Json& plan, bool use_color) {
  const auto words = plan.value("one_copy", "");  // Older builds do not send this field.
  return words.empty() ? "" : painted(words, Color::warning, use_color) + "\n";
}

/// Returns a warning line for each drawback of the plan. The warnings are printed first, so that
/// nobody overlooks them.
std::string warning_lines(const Json& plan, bool use_color) {
  std::string out;
  for (const auto& warning : plan.value("warnings", Json::array())) {
    out += painted(warning.get<std::string>(), Color::warning, use_color) + "\n";
  }
  return out;
}

std::string problem_lines(const Json& plan, bool use_color) {
  std::string out;
  for (const auto& problem : plan.at("problems")) {
    const auto words = with_short_ids(problem.get<std::string>());
    out += painted("problem: " + words, Color::bad, use_color) + "\n";
  }
  return out.empty() ? "" : "\n" + out;
}

std::string staged_lines(const Json& document) {
  std::string out;
  for (const auto& change : document.at("staged")) {
    out += "  " + with_short_ids(change.at("words").get<std::string>()) + "\n";
  }
  for (const auto& dropped : document.at("dropped")) {
    out += "no longer staged: " + with_short_ids(dropped.get<std::string>()) + "\n";
  }
  return out;
}

/// Returns a line for each change of owners that is already in progress. `remark` follows its
/// stage.
std::string under_way(const Json& document, const char* remark = "") {
  std::string out;
  for (const auto& change : document.at("changes")) {
    out += "change " + change.at("change").dump() + " is in progress (" +
           stage_words(change.at("stage").get<std::string>()) + ")" + remark +
           ". To see it: cluster-admin transfers\n";
  }
  return out;
}

std::string where_of(const Json& document) {
  return "node " + document.at("name").get<std::string>();
}

Rendered without_plan(const Json& document, const PlanLook& look) {
  const bool is_staged = !document.at("staged").empty();
  Rendered out{.is_well = !is_staged};
  if (!is_staged) {
    out.text =
        "nothing is staged at " + where_of(document) + "\n" + staged_lines(document) +
        under_way(document) +
        "to stage a change: cluster-admin join, leave, replace, weight, zone, replicas or remove" +
        look.again + "\n";
    return out;
  }
  const auto why = with_short_ids(document.at("why_no_plan").get<std::string>());
  out.text = "staged at " + where_of(document) + ":\n" + staged_lines(document) +
             under_way(document) + painted("there is no plan: " + why, Color::bad, look.use_color) +
             "\nto drop staged changes: cluster-admin unstage NODE" + look.again +
             ", or cluster-admin clear" + look.again + "\n";
  return out;
}

std::string leave_command(const std::string& name, const std::string& again) {
  return "cluster-admin leave " + name + again;
}

/// Returns a line for each member that has no data yet but would receive some under this plan. The
/// line shows how to remove the member from the cluster instead.
std::string without_data(const Json& plan, const std::string& again) {
  std::string out;
  for (const auto& node : plan.at("nodes")) {
    if (node.at("fair_before") == 0.0 || number(node, "partitions_before") > 0) continue;
    const auto name = node.at("name").get<std::string>();
    out += "node ";
    out += name;
    out += " is a member without data. To take it out of the cluster instead: ";
    out += leave_command(name, again);
    out += '\n';
  }
  return out;
}

Rendered with_plan(const Json& document, const PlanLook& look) {
  const auto& plan = document.at("plan");
  const auto hash = plan.at("hash").get<std::string>();
  const bool is_staged = !document.at("staged").empty();
  const auto why_never = with_short_ids(plan.value("why_never", ""));
  Rendered out{.is_well = plan.at("problems").empty() && why_never.empty()};
  out.text = warning_lines(plan, look.use_color);
  if (!out.text.empty()) out.text += "\n";
  out.text += "plan " + painted(hash, Color::good, look.use_color) + " for epoch " +
              epoch_text(document) + ", ";
  const bool moves = number(plan, "changing") > 0;
  out.text += is_staged ? "staged at " + where_of(document) + ":\n"
              : moves
                  ? "with nothing staged: it moves partitions to the nodes where they belong\n"
                  : "with nothing staged: it gives lost voters that came back their votes again\n";
  out.text +=
      staged_lines(document) + under_way(document, "; this plan assumes that it ends well") + "\n";
  out.text += nodes_table(plan, look.use_color) + disk_needed(plan) + pairs_table(plan, look) +
              summary(plan) + left_for_later(plan) + balance(plan) + quorums(plan, look.use_color) +
              site_lines(plan) + copies_line(plan, look.use_color) +
              problem_lines(plan, look.use_color) + "\n";
  if (!is_staged) out.text += without_data(plan, look.again);
  const std::string commit = "cluster-admin commit " + hash;
  if (out.is_well && look.is_begun_now) return out;
  if (!why_never.empty()) {
    out.text += "this plan cannot be committed, not even with --force: " + why_never + "\n";
  } else if (out.is_well) {
    out.text += "to begin this change: " + commit + look.again + "\n";
  } else {
    out.text += "commit refuses this plan because of its problems. To begin it anyway: " + commit +
                " --force" + look.again + "\n";
  }
  return out;
}

bool is_staged_of(const Json& staged, const std::string& node) {
  return std::ranges::any_of(staged, [&node](const Json& change) {
    const auto& nodes = change.at("nodes");
    return std::ranges::find(nodes, Json(node)) != nodes.end();
  });
}

}  // namespace

std::string with_short_ids(const std::string& text) {
  std::string out;
  std::size_t run = 0;  // the number of consecutive hexadecimal digits at the end of `out`
  const auto flush = [&] {
    if (run == id_digits) out.resize(out.size() - (id_digits - name_digits));
    run = 0;
  };
  for (const char c : text) {
    const bool is_digit = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
    if (!is_digit) flush();
    out += c;
    run += is_digit ? 1 : 0;
  }
  flush();
  return out;
}

std::string without_data_text(const std::string& ring, const std::string& again) {
  const Json json = Json::parse(ring, nullptr, false);
  if (!json.is_object() || !json.contains("members") || !json.contains("partitions")) return "";
  std::set<std::string> given;
  for (const auto& partition : json["partitions"]) {
    if (partition.value("stage", "stable") == "aborting") continue;
    for (const auto& node : partition.value("new_owners", Json::array())) {
      given.insert(node.get<std::string>());
    }
  }
  std::string out;
  for (const auto& member : json["members"]) {
    if (member.value("witness", false)) continue;
    if (number(member, "partitions") > 0 || given.contains(member.at("id"))) continue;
    const auto name = member.at("name").get<std::string>();
    out += "\nnode ";
    out += name;
    out += " stays a member without data. To take it out of the cluster: ";
    out += leave_command(name, again);
  }
  return out;
}

std::string staged_newcomer(const std::string& document, const std::string& target) {
  const Json json = Json::parse(document, nullptr, false);
  std::string found;
  if (!json.is_object() || !json.contains("staged") || target.empty()) return found;
  for (const auto& change : json["staged"]) {
    if (!change.contains("address") || change.value("nodes", Json()).empty()) continue;
    const auto id = change["nodes"].back().get<std::string>();
    if (!id.starts_with(target) && change["address"] != target) continue;
    if (!found.empty()) return "";
    found = id;
  }
  return found;
}

std::string warnings_of(const std::string& document, const std::string& hash) {
  const Json json = Json::parse(document, nullptr, false);
  if (!json.is_object() || !json.value("plan", Json()).is_object()) return "";
  const auto& plan = json.at("plan");
  return plan.value("hash", "") == hash ? warning_lines(plan, false) : "";
}

Result<Rendered> plan_view(const std::string& document, const PlanLook& look) {
  return read_document(document, [&look](const Json& json) {
    return json.at("plan").is_null() ? without_plan(json, look) : with_plan(json, look);
  });
}

Result<Rendered> staged_view(const std::string& document, const PlanLook& look) {
  return read_document(document, [&look](const Json& json) {
    const auto& staged = json.at("staged");
    Rendered out;
    if (!look.removed.empty() && !is_staged_of(staged, look.removed)) {
      out.text = "nothing was staged: a change in progress already takes node " +
                 with_short_ids(look.removed) +
                 " out of the cluster, and continues without it\n"
                 "to see the progress: cluster-admin transfers" +
                 look.again + "\n";
      return out;
    }
    out.text = "staged at " + where_of(json) + ", not committed:\n" + staged_lines(json);
    if (staged.empty()) out.text = "nothing is staged at " + where_of(json) + "\n";
    if (staged.empty()) return out;
    const auto why = with_short_ids(json.at("why_no_plan").get<std::string>());
    if (!why.empty()) {
      out.text += painted("there is no plan for it: " + why, Color::warning, look.use_color) + "\n";
    }
    if (const auto& plan = json.at("plan"); !plan.is_null()) {
      out.text = warning_lines(plan, look.use_color) + out.text + copies_line(plan, look.use_color);
    }
    out.text += "to see what this would do: cluster-admin plan" + look.again + "\n";
    return out;
  });
}

}  // namespace coterie::admin_tool
