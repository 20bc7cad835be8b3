#include "tools/cluster_admin/views/autopilot_views.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace piloting {
namespace {

constexpr std::size_t actions_shown = 10;

std::string text_at(const Json& object, const char* field) {
  return object.at(field).get<std::string>();
}

std::string percent_text(const Json& share) {
  return std::to_string(std::lround(share.get<double>() * 100)) + "%";
}

/// Formats a time as the options of `autopilot set` take it.
std::string setting_time(std::uint64_t seconds) {
  constexpr std::array<std::pair<std::uint64_t, char>, 3> units = {
      {{86'400, 'd'}, {3'600, 'h'}, {60, 'm'}}};
  for (const auto& [size, letter] : units) {
    if (seconds % size == 0) return std::to_string(seconds / size) + letter;
  }
  return std::to_string(seconds) + 's';
}

std::string switches_text(const Json& policy) {
  const auto on = [&policy](const char* field) {
    return std::string(policy.at(field).get<bool>() ? "on" : "off");
  };
  const auto after = number(policy, "replace_after_seconds");
  return "join " + on("join") + ", replace-after " + (after == 0 ? "off" : setting_time(after)) +
         ", balance " + on("balance");
}

std::string mode_text(const Json& document) {
  const Json& mode = document.at("mode");
  if (mode == "off") return "is off";
  return mode == "acts" ? "acts by itself" : "only advises (dry run)";
}

std::string policy_lines(const Json& document, const PlanLook& look) {
  const Json& policy = document.at("policy");
  const Json& mode = document.at("mode");
  const Color color = mode == "advises" ? Color::warning : Color::good;
  std::string out = painted("the autopilot " + mode_text(document),
                            mode == "off" ? Color::none : color, look.use_color);
  if (mode == "off") {
    out +=
        ". To turn it on: cluster-admin autopilot set --join on --replace-after 30m" + look.again;
  } else if (mode == "advises") {
    out += ". To let it act: cluster-admin autopilot set --dry-run=off" + look.again;
  }
  return out + "\npolicy: " + switches_text(policy) + ", move-per-day " +
         policy.at("move_per_day_percent").dump() + "%, patience " +
         setting_time(number(policy, "patience_seconds")) +
         (policy.at("dry_run").get<bool>() ? ", dry-run on" : "") + "\n";
}

std::string step_text(const Json& step) {
  const auto bytes = number(step, "bytes");
  return text_at(step, "kind") + ": " + text_at(step, "why") +
         (bytes == 0 ? "" : " (" + bytes_text(bytes) + ")");
}

std::string hold_lines(const Json& holds, const char* indent, bool use_color) {
  std::string out;
  for (const Json& hold : holds) {
    const bool needs_operator = hold.at("needs_operator").get<bool>();
    const std::string line = (needs_operator ? "held back (" : "waiting (") +
                             text_at(hold, "code") + "): " + text_at(hold, "text");
    out += indent + painted(line, needs_operator ? Color::warning : Color::none, use_color) + "\n";
  }
  return out;
}

std::string outlook_lines(const Json& document, bool use_color) {
  if (document.at("mode") == "off") return "";
  const Json& next = document.at("next");
  const Json& holds = document.at("holds");
  std::string out = document.at("mode") == "acts" ? "\nnext: " : "\nadvice: ";
  const auto is_under_way = [](const Json& action) { return action.at("under_way") == true; };
  if (!next.is_null()) {
    out += step_text(next);
  } else if (std::ranges::any_of(document.at("actions"), is_under_way)) {
    out += "its change is under way. To see the progress: cluster-admin transfers";
  } else {
    out += holds.empty() ? "nothing to do" : "nothing now";
  }
  return out + "\n" + hold_lines(holds, "", use_color);
}

std::string action_lines(const Json& document, const PlanLook& look) {
  const Json& actions = document.at("actions");
  if (actions.empty()) return "\nno actions so far\n";
  Table table({{"when", true}, {"epoch", true}, {"action"}, {"moves", true}, {"why"}});
  const std::size_t shown =
      look.with_all ? actions.size() : std::min(actions.size(), actions_shown);
  for (std::size_t i = 0; i < shown; ++i) {
    const Json& action = actions.at(actions.size() - 1 - i);
    const auto bytes = number(action, "bytes");
    table.add({{seconds_text(number(action, "age_s")) + " ago"},
               {action.at("epoch").dump()},
               {text_at(action, "kind") + (action.at("under_way") == true ? " (under way)" : "")},
               {bytes == 0 ? "" : bytes_text(bytes)},
               {text_at(action, "why")}});
  }
  std::string out = "\n" + table.text(look.use_color);
  if (shown < actions.size()) {
    out += "and " + with_commas(actions.size() - shown) +
           " earlier. To see all: cluster-admin autopilot --all" + look.again + "\n";
  }
  return out + "moved in the last 24 hours: " + percent_text(document.at("moved_today")) +
         " of the data\n";
}

std::string waiting_table(const Json& document, bool use_color) {
  if (document.at("waiting").empty()) return "";
  Table table({{"empty node"}, {"zone"}, {"gossip at"}, {"waits as"}, {"for", true}, {"obstacle"}});
  for (const Json& node : document.at("waiting")) {
    table.add({{text_at(node, "name")},
               {zone_text(node)},
               {text_at(node, "address")},
               {node.at("spare").get<bool>() ? "spare" : "new node"},
               {seconds_text(number(node, "waited_s"))},
               {node.at("obstacle").is_null() ? "" : text_at(node, "obstacle"), Color::warning}});
  }
  return "\n" + table.text(use_color);
}

bool has_requests(const Json& loads) {
  return std::ranges::any_of(loads, [](const Json& load) { return load.at("requests") != 0; });
}

/// `after` lists the same members as `before`, or is null.
std::string load_table(const Json& before, const Json& after, bool use_color) {
  if (before.empty()) return "";
  const bool with_requests = has_requests(before);
  Table table({{"node"},
               {"bytes", true},
               {"after", true},
               {"requests", true},
               {"after", true},
               {"disk", true},
               {"after", true},
               {""}});
  for (std::size_t i = 0; i < before.size(); ++i) {
    std::vector<Cell> row = {{text_at(before.at(i), "name")}};
    for (const std::string field : {"bytes", "requests", "disk"}) {
      for (const Json* loads : {&before, &after}) {
        row.emplace_back();
        if (loads->is_null() || (field == "requests" && !with_requests)) continue;
        const Json& value = loads->at(i).at(field);
        row.back().text =
            field == "disk" ? percent_text(value) : with_digits(value.get<double>(), 2);
      }
    }
    row.push_back({before.at(i).at("overloaded") == true ? "overloaded" : "", Color::warning});
    table.add(std::move(row));
  }
  return table.text(use_color) + "1.00 is a node's fair share" +
         (with_requests ? "\n" : "; there are too few requests to compare\n");
}

std::string hot_lines(const Json& too_hot, bool use_color) {
  if (too_hot.empty()) return "";
  std::string out = "\n";
  for (const Json& hot : too_hot) {
    out += painted("partition " + hot.at("partition").dump() + " is too hot to move: it alone " +
                       "overloads its first owner, now node " +
                       shown_node(text_at(hot, "first_owner")),
                   Color::warning, use_color);
    out += "\n";
    for (const Json& key : hot.at("keys")) {
      out += "  " + std::to_string(std::lround(key.at("per_second").get<double>())) +
             " requests per second: " + key_label(key) + "\n";
    }
    if (hot.at("keys").empty()) out += "  no key stands out, or you may not read it\n";
  }
  return out + "only other partitions can move away; cache a hot key in the application, or " +
         "split it\n";
}

std::string balancing_lines(const Json& balancing, const PlanLook& look) {
  const auto moved = number(balancing, "moved");
  const auto reordered = number(balancing, "reordered");
  const bool changes = moved + reordered > 0;
  const Json& before = balancing.at("before");
  std::string out = load_table(before, changes ? balancing.at("after") : Json(), look.use_color) +
                    hot_lines(balancing.at("too_hot"), look.use_color) + "\n";
  if (changes) {
    return out + "partitions that move: " + with_commas(moved) +
           "; that only get another coordinator: " + with_commas(reordered) + "\n";
  }
  const bool is_uneven =
      std::ranges::any_of(before, [](const Json& load) { return load.at("overloaded") == true; });
  return out + "nothing is worth moving" + (is_uneven ? ", because no move would help" : "") +
         "; nothing is staged\n";
}

}  // namespace
}  // namespace piloting

Result<Rendered> autopilot_view(const std::string& document, const PlanLook& look) {
  return read_document(document, [&look](const Json& json) {
    Rendered out;
    out.text = piloting::policy_lines(json, look) + piloting::outlook_lines(json, look.use_color) +
               piloting::action_lines(json, look) + piloting::waiting_table(json, look.use_color);
    if (!json.at("loads").empty()) out.text += "\n";
    out.text += piloting::load_table(json.at("loads"), nullptr, look.use_color) +
                piloting::hot_lines(json.at("too_hot"), look.use_color);
    return out;
  });
}

Result<Rendered> policy_view(const std::string& document, const PlanLook& look) {
  return read_document(document, [&look](const Json& json) {
    return Rendered{piloting::policy_lines(json, look) +
                    piloting::outlook_lines(json, look.use_color)};
  });
}

Result<Rendered> balancing_view(const std::string& document, const PlanLook& look) {
  return read_document(document, [&look](const Json& json) {
    return Rendered{piloting::balancing_lines(json.at("balancing"), look)};
  });
}

std::string autopilot_lines(const std::string& status, bool use_color) {
  // Older builds do not send this field.
  const auto pilot = Json::parse(status).value("autopilot", Json());
  if (pilot.is_null()) return "";
  const auto& latest = pilot.at("latest_action");
  const bool is_off = pilot.at("mode") == "off";
  if (is_off && latest.is_null()) return "";
  std::string out = "the autopilot " + piloting::mode_text(pilot);
  if (!is_off) out += ": " + piloting::switches_text(pilot.at("policy"));
  out += ". To see more: cluster-admin autopilot\n";
  if (!latest.is_null()) {
    out += "  " + seconds_text(number(latest, "age_s")) + " ago, " + piloting::step_text(latest);
    out += "\n";
  }
  return out + piloting::hold_lines(pilot.at("holds"), "  ", use_color);
}

}  // namespace coterie::admin_tool
