#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>

#include "base/error.h"

namespace coterie::bench {

struct FloorNodeOptions {
  /// The loopback port of this node, followed by those of the other two.
  std::array<std::uint16_t, 3> ports{};
  /// The directory for the log. If it is empty, the node has no log and does only the messages.
  std::string directory = {};
};

/// Runs one node of the floor until `stopped` is true. The node answers requests once it has
/// reached both other nodes. Returns an error if its port is in use or its log fails.
[[nodiscard]] Result<void> run_floor_node(const FloorNodeOptions& options,
                                          const std::atomic<bool>& stopped);

}  // namespace coterie::bench
