#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"

namespace coterie::transfer {

/// The results of scrubbing one shard.
struct ScrubFindings {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  std::uint64_t damaged = 0;       ///< records with a bad checksum
  std::uint64_t leaves_wrong = 0;  ///< Merkle tree leaves that did not match their records
  /// Merkle tree leaves whose records changed too often to be checked
  std::uint64_t leaves_busy = 0;
  std::uint64_t unreadable = 0;  ///< key ranges that could not be read from the table

  bool operator==(const ScrubFindings&) const = default;
};

void add(ScrubFindings& all, const ScrubFindings& more);

/// The result of a completed scrub.
struct ScrubPass {
  WallTime began;
  WallTime ended;
  ScrubFindings found;

  bool operator==(const ScrubPass&) const = default;
};

/// The state that a shard's scrub stores durably from time to time: the progress of the running
/// scrub, and the result of the last completed one. docs/reference/storage-formats.md has the
/// format.
struct ScrubState {
  /// The progress of a running scrub.
  struct Walk {
    WallTime began;
    std::uint32_t next = 0;  ///< the partition that is being read or comes next
    /// How many times the process has stopped or crashed while scrubbing partition `next`.
    std::uint8_t stops = 0;
    ScrubFindings found;

    bool operator==(const Walk&) const = default;
  };
  std::optional<Walk> walk;
  std::optional<ScrubPass> last;
  /// True if damaged records were still awaiting repair when this state was saved. Their keys are
  /// not saved.
  bool has_waiting = false;

  bool operator==(const ScrubState&) const = default;
};

/// Returns the key in Space::meta under which the state is stored.
[[nodiscard]] Bytes scrub_state_key();
[[nodiscard]] Bytes encode_scrub_state(const ScrubState& state);
/// Reads a stored state. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<ScrubState> decode_scrub_state(BytesView bytes);

}  // namespace coterie::transfer
