#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"

namespace coterie::limits {

/// An epoch remembers this many actions of the autopilot.
inline constexpr std::size_t autopilot_actions = 64;
inline constexpr std::size_t autopilot_text_bytes = 240;
/// One balancing plan changes the owners of at most this many partitions, or their order.
inline constexpr std::size_t balanced_partitions = 256;
inline constexpr std::chrono::seconds autopilot_time_most = std::chrono::days(366);
inline constexpr std::uint32_t autopilot_percent_most = 1000;

}  // namespace coterie::limits

/// The part of an epoch that belongs to the autopilot (docs/internals/autopilot.md).
namespace coterie::autopilot {

/// What operators allow the autopilot to do. By default it does nothing.
struct Policy {
  bool joins = false;
  /// A member that has been dead for this long is replaced or removed. 0 means never.
  std::chrono::seconds replace_after{0};
  bool balances = false;
  bool is_dry_run = false;  ///< the autopilot only advises
  /// Limits the data that moves in 24 hours, in percent of all copies (see autopilot/budget.h).
  std::uint32_t percent_per_day = 100;
  /// The load must be uneven for this long before the autopilot balances it. The other waits of
  /// the autopilot are derived from this time. At least one second.
  std::chrono::seconds patience = std::chrono::minutes(10);

  [[nodiscard]] bool is_on() const { return joins || balances || replace_after.count() != 0; }

  bool operator==(const Policy&) const = default;
};

/// The numbers are part of the format of epochs.
enum class ActionKind : std::uint8_t {
  join = 1,     ///< new nodes get their share
  replace = 2,  ///< a spare takes the place of a dead member
  remove = 3,   ///< the other members take the copies of a dead member
  reorder = 4,  ///< other owners coordinate, and no data moves
  balance = 5,  ///< partitions move away from busy or full nodes
  shed = 6,     ///< partitions move away from a disk that fills up
  abort = 7,    ///< the autopilot gives up its own change, because a new owner is away
  recover = 8,  ///< a member that came back with an empty disk begins anew
  stop = 9,     ///< an operator has aborted a change of the autopilot, which now only advises
};

/// Returns the name of the kind, as used in text and JSON output.
[[nodiscard]] std::string_view name(ActionKind kind);

struct Action {
  /// The number of the epoch that began the action. If partitions move, it is the change's id.
  std::uint64_t epoch = 0;
  WallTime at = {};  ///< by the cluster's clock
  ActionKind kind = ActionKind::join;
  /// Says what was done and why. Nodes are named by their short ids. It never contains a key.
  std::string why = {};
  std::uint64_t bytes = 0;  ///< the size of the copies that move
  /// The same as a share of all copies, in millionths.
  std::uint32_t millionths = 0;
  /// The partitions that a balancing action has moved, and those whose owners it has only
  /// reordered. Both are sorted. They are kept for a day, so that no later action undoes this one.
  std::vector<PartitionId> moved = {};
  std::vector<PartitionId> reordered = {};

  bool operator==(const Action&) const = default;
};

struct State {
  Policy policy = {};
  std::vector<Action> actions = {};  ///< the latest actions, the oldest first

  /// Appends an action, and drops what is no longer needed of earlier ones. A `why` that is too
  /// long is cut.
  void record(Action action);
  /// Returns the action that opened this change of owners, or null if the autopilot did not.
  [[nodiscard]] const Action* opener_of(std::uint64_t change) const;

  bool operator==(const State&) const = default;
};

/// Returns true if the action was taken in the 24 hours before `now`. A time that lies a little in
/// the future counts too, because clocks may be set back.
[[nodiscard]] bool is_of_last_day(const Action& action, WallTime now);

/// The errors are `invalid_argument`, and name the limits.
[[nodiscard]] Result<void> check_policy(const Policy& policy);
[[nodiscard]] Result<void> check_state(const State& state, std::uint32_t partitions);

}  // namespace coterie::autopilot
