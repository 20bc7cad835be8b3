#pragma once

#include <cstdint>
#include <optional>

#include "base/instant.h"

namespace coterie {

/// Decides whether a sync of a busy log waits a moment, so that it serves more writes
/// (docs/internals/storage.md, Gathering). The wait pays only while further writers keep arriving.
/// If all writers already wait for the sync, it only slows them, and this class gives it up.
class SyncGathering {
 public:
  /// Counts a write that wants a sync.
  void on_write() {
    ++writes_;
    has_new_write_ = true;
  }
  /// Call this whenever a sync could begin. Returns how long the sync should still wait. If that is
  /// zero, the caller must begin it.
  [[nodiscard]] Duration wait(Instant now);

 private:
  void measure_rate(Instant now);
  void judge_wait(Instant now);

  /// The state of a sync that is held back.
  struct Waiting {
    Instant from;              // the start of the wait, or the middle of the gap if that is later
    std::uint64_t writes = 0;  // `writes_` at that time
  };

  std::uint64_t writes_ = 0;  // since the window began
  Instant window_began_;
  bool has_new_write_ = false;  // since the last call of wait()
  Instant last_arrival_;        // when wait() last saw a new write
  Instant last_sync_;
  Instant paused_until_;
  bool is_busy_ = false;
  std::optional<Waiting> waiting_;
  std::uint8_t vain_waits_ = 0;  // a bit for each of the last eight waits
};

}  // namespace coterie
