#pragma once

#include <cstdint>

#include "base/limits.h"
#include "base/wire/feed_limits.h"
#include "node/common/alarm.h"
#include "node/feed/note_logs.h"
#include "node/service/parked_frames.h"

namespace coterie {

/// Drops the notes of feeds that are too old, or for which the shard has no room. It does not yield
/// to clients, because their writes add the notes. Used by one thread.
class NoteTrimmer {
 public:
  struct Parts {
    const Clock& clock;
    Timers& timers;
    feed::NoteLogs& notes;
    ParkedFrames& parked;
  };

  NoteTrimmer(const Parts& parts, std::uint64_t room_bytes)
      : parts_(parts), room_bytes_(room_bytes), alarm_(parts.clock, parts.timers, [this] {
          parts_.parked.when_at_hand(parts_.notes.wanted_by_trim(), [this] { trim(); });
        }) {}

  /// Call this after each new epoch.
  void wake(Duration after = limits::feed_trim_pause) {
    if (!parts_.notes.is_idle()) alarm_.set(parts_.clock.now() + after);
  }

 private:
  void trim() {
    const bool has_more = parts_.notes.trim(room_bytes_).value_or(false);
    wake(has_more ? Duration(limits::copy_tend_pause) : Duration(limits::feed_trim_pause));
  }

  Parts parts_;
  std::uint64_t room_bytes_;
  Alarm alarm_;
};

}  // namespace coterie
