#include "ring/autopilot_state.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

namespace coterie::autopilot {
namespace {

constexpr auto action_names = std::to_array<std::string_view>(
    {"join", "replace", "remove", "reorder", "balance", "shed", "abort", "recover", "stop"});

bool is_printable(char c) {
  return c >= ' ' && c <= '~';
}

bool are_partitions(const std::vector<PartitionId>& list, std::uint32_t partitions) {
  return list.size() <= limits::balanced_partitions &&
         std::ranges::adjacent_find(list, std::greater_equal{}) == list.end() &&
         (list.empty() || list.back().value < partitions);
}

}  // namespace

std::string_view name(ActionKind kind) {
  return action_names.at(std::to_underlying(kind) - 1U);
}

void State::record(Action action) {
  for (Action& earlier : actions) {
    if (is_of_last_day(earlier, action.at)) continue;
    earlier.moved.clear();
    earlier.reordered.clear();
  }
  if (action.why.size() > limits::autopilot_text_bytes) {
    action.why.resize(limits::autopilot_text_bytes - 3);
    action.why += "...";
  }
  std::ranges::replace_if(action.why, std::not_fn(is_printable), '?');
  if (actions.size() >= limits::autopilot_actions) actions.erase(actions.begin());
  actions.push_back(std::move(action));
}

const Action* State::opener_of(std::uint64_t change) const {
  const auto found = std::ranges::find(actions, change, &Action::epoch);
  return found == actions.end() ? nullptr : &*found;
}

bool is_of_last_day(const Action& action, WallTime now) {
  return action.at > now - std::chrono::days(1) && action.at < now + std::chrono::days(1);
}

Result<void> check_policy(const Policy& policy) {
  if (policy.replace_after.count() < 0 || policy.replace_after > limits::autopilot_time_most) {
    return fail(ErrorCode::invalid_argument,
                "the time after which a dead node is replaced is at most 366 days");
  }
  if (policy.patience.count() < 1 || policy.patience > std::chrono::days(1)) {
    return fail(ErrorCode::invalid_argument, "the patience is from 1 second to 1 day");
  }
  if (policy.percent_per_day == 0 || policy.percent_per_day > limits::autopilot_percent_most) {
    return fail(ErrorCode::invalid_argument, "the data that may move per day is from 1 to " +
                                                 std::to_string(limits::autopilot_percent_most) +
                                                 " percent");
  }
  return {};
}

Result<void> check_state(const State& state, std::uint32_t partitions) {
  const auto is_valid = [partitions](const Action& action) {
    return action.kind >= ActionKind::join && action.kind <= ActionKind::stop &&
           action.why.size() <= limits::autopilot_text_bytes &&
           std::ranges::all_of(action.why, is_printable) &&
           are_partitions(action.moved, partitions) && are_partitions(action.reordered, partitions);
  };
  if (state.actions.size() > limits::autopilot_actions ||
      !std::ranges::all_of(state.actions, is_valid)) {
    return fail(ErrorCode::invalid_argument, "an action of the autopilot is malformed");
  }
  return check_policy(state.policy);
}

}  // namespace coterie::autopilot
