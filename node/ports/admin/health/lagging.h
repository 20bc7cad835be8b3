#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"

namespace coterie {
struct NodeStatus;
}

namespace coterie::admin {

struct Facts;
struct Problem;

/// Owners whose copies may lack writes, as far as this node knows.
struct Lagging {
  /// An owner that is alive, but has not received all writes that it missed.
  struct Owner {
    NodeId node;
    std::uint64_t writes = 0;
    std::chrono::seconds oldest{0};
    std::string why;  ///< why the missed writes cannot be sent; empty if they can
  };
  std::vector<Owner> owners;
  /// The number of partitions whose copies must be compared, because it is unknown which keys
  /// differ.
  std::size_t partitions = 0;
  std::chrono::seconds since{0};
  bool is_comparing = true;  ///< whether anti-entropy is switched on and not paused
};

[[nodiscard]] Lagging lagging_of(const NodeStatus& status);

/// Adds a problem to `out` if copies may differ. The problem is not serious while the copies are
/// being repaired, but the verdict must not say that all is well.
void judge_lagging(const Facts& facts, std::vector<Problem>& out);

}  // namespace coterie::admin
