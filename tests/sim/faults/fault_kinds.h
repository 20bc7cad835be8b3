#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace coterie::sim {

/// The kinds of faults that a run can have.
enum class FaultKind : std::uint8_t {
  process_crash,
  power_loss,       // only synced data survives
  torn_power_loss,  // synced data and a random part of the rest survive
  power_loss_of_all,
  owners_away,  // all owners of a partition crash at once, or all but one
  restart,
  pause,
  one_way_cut,
  isolation,
  partition,  // the network splits nodes and clients into two groups
  broken_connections,
  lossy_links,
  unordered_frames,
  lossy_datagrams,
  doubled_datagrams,
  slow_links,
  slow_disk,
  failing_disk,
  full_disk,
  full_map,
  skewed_clock,
  older_version,
  lost_record,
  flipped_record,
  flipped_log,
  old_snapshot,
  wipe,
};
inline constexpr std::size_t fault_kinds = 27;

/// Returns the name that people and command lines use, for example "power loss".
[[nodiscard]] std::string_view name(FaultKind kind);
[[nodiscard]] std::optional<FaultKind> fault_kind(std::string_view name);

/// Returns whether the fault destroys stored data. In each run, such faults hit only one node, so
/// that other copies of every write are left.
[[nodiscard]] bool is_destructive(FaultKind kind);

}  // namespace coterie::sim
