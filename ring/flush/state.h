#pragma once

#include <cstdint>

#include "base/ids.h"

namespace coterie {

/// The last flush of a bucket that was committed without a node's confirmation.
struct MissedFlush {
  NodeId node;
  std::uint64_t flush = 0;  ///< Bucket::flushes after that flush

  bool operator==(const MissedFlush&) const = default;
};

/// What one node knows about the flushes of one bucket (docs/internals/keys-on-registers.md).
struct FlushState {
  std::uint64_t flushes = 0;        ///< Bucket::flushes
  std::uint64_t step = 0;           ///< Bucket::flush_step
  std::uint64_t missed_by_any = 0;  ///< the last flush that some node has missed
  std::uint64_t missed_here = 0;    ///< the last flush that this node has missed

  [[nodiscard]] bool is_prepared() const { return step % 2 == 1; }
};

}  // namespace coterie
