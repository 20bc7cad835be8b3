#include "node/ports/admin/api/autopilot_admin.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "node/control/epochs/change_driver.h"
#include "node/ports/admin/api/activity_admin.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"
#include "ring/autopilot/budget.h"
#include "ring/tilts.h"

namespace coterie::admin {
namespace piloting {
namespace {

constexpr std::size_t keys_of_hot_partition_most = 3;

double share_of(std::uint32_t millionths) {
  return static_cast<double>(millionths) / autopilot::million;
}

Json policy_json(const autopilot::Policy& policy) {
  return {{"join", policy.joins},
          {"replace_after_seconds", policy.replace_after.count()},
          {"balance", policy.balances},
          {"dry_run", policy.is_dry_run},
          {"move_per_day_percent", policy.percent_per_day},
          {"patience_seconds", policy.patience.count()}};
}

const char* mode_of(const autopilot::Policy& policy) {
  if (!policy.is_on()) return "off";
  return policy.is_dry_run ? "advises" : "acts";
}

Json step_json(const NodeStatus& status, const autopilot::Action& action) {
  return {{"kind", name(action.kind)},
          {"why", status.names.added_to(action.why)},
          {"bytes", action.bytes},
          {"share", share_of(action.millionths)}};
}

Json action_json(const NodeStatus& status, const autopilot::Action& action, WallTime now) {
  const auto age = std::chrono::floor<std::chrono::seconds>(now - action.at).count();
  Json out = {{"epoch", action.epoch},
              {"time_ms", action.at.time_since_epoch().count()},
              {"age_s", std::max<std::int64_t>(age, 0)}};
  out.update(step_json(status, action));
  return out;
}

Json holds_json(const NodeStatus& status, std::span<const autopilot::Hold> holds) {
  Json out = Json::array();
  for (const autopilot::Hold& hold : holds) {
    out.push_back({{"code", hold.code},
                   {"text", status.names.added_to(hold.text)},
                   {"needs_operator", hold.needs_operator}});
  }
  return out;
}

Json candidates_json(std::span<const autopilot::Candidate> candidates) {
  Json out = Json::array();
  for (const autopilot::Candidate& candidate : candidates) {
    Json entry = node_json(candidate.member.id);
    entry["address"] = candidate.member.address;
    entry["zone"] = candidate.member.zone;
    if (!candidate.member.site.empty()) entry["site"] = candidate.member.site;
    entry["spare"] = candidate.is_spare;
    entry["waited_s"] = std::chrono::floor<std::chrono::seconds>(candidate.waited).count();
    entry["obstacle"] = candidate.obstacle.empty() ? Json() : Json(candidate.obstacle);
    out.push_back(std::move(entry));
  }
  return out;
}

Json loads_json(std::span<const autopilot::MemberLoad> loads) {
  Json out = Json::array();
  for (const autopilot::MemberLoad& load : loads) {
    Json entry = node_json(load.node);
    entry["bytes"] = load.bytes;
    entry["requests"] = load.requests;
    entry["disk"] = load.disk;
    entry["overloaded"] = load.is_overloaded;
    out.push_back(std::move(entry));
  }
  return out;
}

/// Returns the hot keys that the nodes of an activity document report, the busiest first. The rates
/// of one key at several nodes are added. Keys that the document hides are left out.
std::vector<Json> hot_keys_in(const Json& activity) {
  std::map<std::string, Json> by_key;
  for (const Json& node : activity.at("nodes")) {
    for (Json key : node.value("hot_keys", Json::array())) {
      if (!key.contains("key") && !key.contains("key_base64")) continue;
      const double rate = key.value("per_second", 0.0);
      key["per_second"] = 0.0;
      Json& sum = by_key.try_emplace(indented(key), key).first->second.at("per_second");
      sum = sum.get<double>() + rate;
    }
  }
  std::vector<Json> out;
  out.reserve(by_key.size());
  for (auto& [text, key] : by_key) out.push_back(std::move(key));
  std::ranges::stable_sort(out, std::greater(),
                           [](const Json& key) { return key.at("per_second").get<double>(); });
  return out;
}

Json too_hot_json(const NodeStatus& status, const HttpRequest& request, const Source& source,
                  const Epoch& epoch, std::span<const PartitionId> partitions) {
  Json out = Json::array();
  if (partitions.empty()) return out;
  const auto reports = source.activity().value_or(activity::NodeReports());
  const auto keys =
      hot_keys_in(Json::parse(activity_document(status, reports, request.may_read, {})));
  for (const PartitionId partition : partitions) {
    Json own = Json::array();
    for (const Json& key : keys) {
      const bool is_own = key.value("partition", Json()) == partition.value;
      if (is_own && own.size() < keys_of_hot_partition_most) own.push_back(key);
    }
    out.push_back({{"partition", partition.value},
                   {"first_owner", to_hex(epoch.at(partition).old_owners.front())},
                   {"keys", std::move(own)}});
  }
  return out;
}

Result<void> read_switch(const Order& order, const std::string& name, std::optional<bool>& out) {
  const std::string text = field(order, name);
  if (text != "true" && text != "false") {
    return wrong_order("\"" + name + "\" should be true or false");
  }
  out = text == "true";
  return {};
}

/// A huge number is clamped, so that it cannot wrap around to one that check_policy() accepts.
template <class Value>
Result<void> read_count(const Order& order, const std::string& name, std::optional<Value>& out) {
  const auto number = number_in(order, name);
  if (!number) return std::unexpected(number.error());
  out = Value(static_cast<std::uint32_t>(std::min<std::uint64_t>(*number, UINT32_MAX)));
  return {};
}

Result<topology::SetAutopilot> policy_order(const Order& order) {
  const std::string fields =
      "join, replace_after_seconds, balance, dry_run, move_per_day_percent and patience_seconds";
  if (order.empty()) return wrong_order("state at least one of " + fields);
  topology::SetAutopilot out;
  const auto read = [&](const std::string& name) -> Result<void> {
    if (name == "join") return read_switch(order, name, out.joins);
    if (name == "replace_after_seconds") return read_count(order, name, out.replace_after);
    if (name == "balance") return read_switch(order, name, out.balances);
    if (name == "dry_run") return read_switch(order, name, out.is_dry_run);
    if (name == "move_per_day_percent") return read_count(order, name, out.percent_per_day);
    if (name == "patience_seconds") return read_count(order, name, out.patience);
    return wrong_order("\"" + name + "\" is no setting of the autopilot; the settings are " +
                       fields);
  };
  for (const auto& [name, value] : order) {
    if (auto fine = read(name); !fine) return std::unexpected(std::move(fine.error()));
  }
  return out;
}

}  // namespace
}  // namespace piloting

Result<std::string> look_at_autopilot(const NodeStatus& status, const HttpRequest& request,
                                      const Source& source, WallTime now) {
  const auto advice = source.advise();
  if (!advice) return std::unexpected(advice.error());
  const Epoch& epoch = *advice->epoch;
  const autopilot::Decision& decision = advice->decision;
  Json out = {{"format", 1}, {"node", to_hex(status.node)}};
  out["epoch"] = epoch_json(epoch.number());
  out["mode"] = piloting::mode_of(epoch.autopilot().policy);
  out["policy"] = piloting::policy_json(epoch.autopilot().policy);
  out["moved_today"] = piloting::share_of(decision.millionths_today);
  out["next"] = nullptr;
  if (decision.step) out["next"] = piloting::step_json(status, decision.step->action);
  out["holds"] = piloting::holds_json(status, decision.holds);
  out["actions"] = Json::array();
  for (const autopilot::Action& action : epoch.autopilot().actions) {
    Json entry = piloting::action_json(status, action, now);
    entry["under_way"] = std::ranges::count(epoch.changes(), action.epoch, &Change::id) != 0;
    out["actions"].push_back(std::move(entry));
  }
  out["waiting"] = piloting::candidates_json(advice->candidates);
  out["loads"] = piloting::loads_json(decision.loads);
  out["too_hot"] = piloting::too_hot_json(status, request, source, epoch, decision.too_hot);
  out["tilted"] = is_tilted(epoch.members());
  return indented(out);
}

Result<std::string> set_autopilot(const NodeStatus& status, const HttpRequest& request,
                                  const Source& source, WallTime now) {
  const auto fields = read_order(request);
  if (!fields) return std::unexpected(fields.error());
  const auto order = piloting::policy_order(*fields);
  if (!order) return std::unexpected(order.error());
  if (const auto answer = source.order(*order); !answer) return std::unexpected(answer.error());
  auto document = look_at_autopilot(status, request, source, now);
  if (document) return document;
  return fail(document.error().code,
              "the policy is set, but its effects are unknown: " + document.error().message);
}

std::string autopilot_summary(const NodeStatus& status, WallTime now) {
  const autopilot::State& state = status.view->epoch->autopilot();
  Json out = {{"mode", piloting::mode_of(state.policy)},
              {"policy", piloting::policy_json(state.policy)},
              {"moved_today", piloting::share_of(autopilot::moved_today(state, now))},
              {"latest_action", nullptr},
              {"holds", nullptr}};
  if (!state.actions.empty()) {
    out["latest_action"] = piloting::action_json(status, state.actions.back(), now);
  }
  if (const auto* holds = fresh_holds(status)) out["holds"] = piloting::holds_json(status, *holds);
  return indented(out);
}

std::string balancing_text(const NodeStatus& status, const HttpRequest& request,
                           const Source& source, const topology::Answer& answer) {
  if (!answer.balancing) return "null";
  const autopilot::Balancing& balancing = *answer.balancing;
  return indented({{"moved", balancing.moved.size()},
                   {"reordered", balancing.reordered.size()},
                   {"sheds", balancing.sheds},
                   {"before", piloting::loads_json(balancing.before)},
                   {"after", piloting::loads_json(balancing.after)},
                   {"too_hot", piloting::too_hot_json(status, request, source, *answer.epoch,
                                                      balancing.too_hot)}});
}

const std::vector<autopilot::Hold>* fresh_holds(const NodeStatus& status) {
  const Epoch& epoch = *status.view->epoch;
  std::vector<NodeId> alive;
  for (const PeerView& peer : status.view->peers) {
    if (peer.liveness == wire::Liveness::alive) alive.push_back(peer.node);
  }
  const bool is_first =
      epoch.member(status.node) != nullptr && driving_rank(epoch, status.node, alive) == 0;
  return is_first ? &status.autopilot_holds : nullptr;
}

}  // namespace coterie::admin
