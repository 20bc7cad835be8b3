#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/instant.h"
#include "base/limits.h"
#include "node/transfer/scrub/scrub_state.h"

namespace coterie::transfer {

/// The settings of scrubbing ([scrub], docs/reference/configuration.md).
struct ScrubOptions {
  /// The time from the end of one scrub to the beginning of the next. If it is zero, scrubs begin
  /// only when an operator asks for one.
  Duration interval = limits::scrub_interval_default;
  /// The maximum rate at which the scrub reads this shard's records.
  std::uint64_t bytes_a_second = limits::scrub_rate_bytes;
  /// If this is not zero, a scrub that would take longer exceeds `bytes_a_second`.
  std::chrono::seconds longest{0};
};

/// The state of a shard's scrub at one moment, for status and metrics.
struct ScrubStatus {
  bool is_enabled = false;  ///< whether scrubs begin at regular intervals
  struct Walk {
    WallTime began;
    std::size_t partitions = 0;
    std::size_t partitions_done = 0;
    ScrubFindings found;
    /// The estimated time until the scrub ends. nullopt until the first partition is done.
    std::optional<std::chrono::seconds> left;
  };
  std::optional<Walk> walk;       ///< the running scrub, if there is one
  std::optional<ScrubPass> last;  ///< the last completed scrub
  ScrubFindings total;            ///< what all scrubs have found since the process started
  std::uint64_t passes = 0;       ///< scrubs completed since the process started
  std::string last_trouble;       ///< the latest error message; empty if there was none
};

}  // namespace coterie::transfer
