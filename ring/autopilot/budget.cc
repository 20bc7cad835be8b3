#include "ring/autopilot/budget.h"

#include <algorithm>
#include <cstddef>

#include "base/planted.h"

namespace coterie::autopilot {
namespace {

constexpr std::uint32_t balancing_divisor = 4;
constexpr std::size_t actions_until_balancing_stops = 48;
constexpr std::size_t actions_until_only_healing = 56;

bool is_healing(ActionKind kind) {
  return kind == ActionKind::replace || kind == ActionKind::remove;
}

bool is_balancing(ActionKind kind) {
  return kind == ActionKind::balance || kind == ActionKind::reorder;
}

bool is_any(ActionKind /*kind*/) {
  return true;
}

std::uint32_t moved_by(bool (*counts)(ActionKind), const State& state, WallTime now) {
  std::uint32_t sum = 0;
  for (const Action& action : state.actions) {
    if (counts(action.kind) && is_of_last_day(action, now)) sum += action.millionths;
  }
  return sum;
}

}  // namespace

std::uint32_t moved_today(const State& state, WallTime now) {
  return moved_by(is_any, state, now);
}

std::uint32_t left_today(const State& state, ActionKind kind, WallTime now) {
  if (is_planted("autopilot without a budget")) return million;
  const auto left = [&](bool (*counts)(ActionKind), std::uint32_t limit) {
    return limit - std::min(limit, moved_by(counts, state, now));
  };
  const std::uint32_t limit = state.policy.percent_per_day * (million / 100);
  if (is_healing(kind)) return left(is_healing, limit);
  if (!is_balancing(kind)) return left(is_any, limit);
  return std::min(left(is_any, limit), left(is_balancing, limit / balancing_divisor));
}

bool has_acted_too_often(const State& state, ActionKind kind, WallTime now) {
  const auto today = static_cast<std::size_t>(std::ranges::count_if(
      state.actions, [now](const Action& action) { return is_of_last_day(action, now); }));
  if (is_healing(kind)) return today >= limits::autopilot_actions;
  return today >= (is_balancing(kind) ? actions_until_balancing_stops : actions_until_only_healing);
}

}  // namespace coterie::autopilot
