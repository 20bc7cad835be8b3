#pragma once

#include <cstdint>

#include "base/instant.h"
#include "ring/autopilot_state.h"

/// Bounds what the autopilot does in 24 hours. Shares of the data are in millionths of all copies.
/// - Joins and shedding stop when all actions together have moved Policy::percent_per_day.
/// - Balancing stops there too, and moves at most a quarter of it.
/// - Healing counts only its own moves, so that other actions cannot use up its share.
namespace coterie::autopilot {

inline constexpr std::uint32_t million = 1'000'000;

[[nodiscard]] std::uint32_t moved_today(const State& state, WallTime now);
/// Returns the share of the data that an action of this kind may still move.
[[nodiscard]] std::uint32_t left_today(const State& state, ActionKind kind, WallTime now);
/// Returns true if the number of today's actions allows no more of this kind. The epoch must be
/// able to remember all actions of a day, and the last places are kept for healing.
[[nodiscard]] bool has_acted_too_often(const State& state, ActionKind kind, WallTime now);

}  // namespace coterie::autopilot
