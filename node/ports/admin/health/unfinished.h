#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace coterie {
struct NodeStatus;
}

namespace coterie::admin {

struct Facts;
struct Problem;

/// Work that an operator has begun at this node, and that does not end by itself.
struct Unfinished {
  std::size_t staged_changes = 0;
  bool is_rotating_keys = false;
  bool is_handoff_paused = false;
  bool is_repair_paused = false;
  std::string admin_address;  ///< where an operator reaches this node
  /// For each stalled change of the ring, what it waits for.
  std::vector<std::string> waiting_changes = {};
  /// For each stalled change whose streams to this node are held, what holds them.
  std::vector<std::string> held_streams = {};
  std::vector<std::string> unused_folders = {};  ///< as in NodeStatus
};

[[nodiscard]] Unfinished unfinished_of(const NodeStatus& status);

/// Adds a problem to `out` for each kind of unfinished work, at this node or in the epoch. Work
/// that an operator has put off on purpose has the level `ok`.
void judge_unfinished(const Facts& facts, std::vector<Problem>& out);

}  // namespace coterie::admin
