#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/limits.h"
#include "base/wire/feed_limits.h"
#include "node/common/clamped_clock.h"
#include "node/feed/note_logs.h"
#include "storage/walker.h"

namespace coterie {

/// Drops the notes of feeds that are too old, or for which the shard has no room. It does not yield
/// to clients, because their writes add the notes. Used by one thread.
class NoteTrimmer {
 public:
  struct Parts {
    const ClampedClock& clock;
    Timers& timers;
    Store& store;
    feed::NoteLogs& notes;
  };

  NoteTrimmer(const Parts& parts, std::uint64_t room_bytes)
      : parts_(parts),
        room_bytes_(room_bytes),
        walker_({parts.clock, parts.timers, parts.store}, [this] {
          walker_.read_ahead({parts_.notes.wanted_by_trim()}, [this] { trim(); });
        }) {}

  /// Call this after each new epoch.
  void wake() { wake(pause()); }
  /// A full store still takes the notes of deletes. They must not use up its reserve, so the notes
  /// may then hardly grow.
  void set_disk_full(bool is_full) {
    room_on_full_disk_.reset();
    if (!is_full) return;
    room_on_full_disk_ = parts_.notes.bytes() + limits::feed_growth_on_full_disk_bytes;
    wake();
  }

 private:
  [[nodiscard]] Duration pause() const {
    return room_on_full_disk_ ? limits::feed_trim_pause_on_full_disk : limits::feed_trim_pause;
  }
  void wake(Duration after) {
    if (!parts_.notes.is_idle()) walker_.wake_by(parts_.clock.now() + after);
  }
  void trim() {
    const std::uint64_t room = std::min(room_bytes_, room_on_full_disk_.value_or(UINT64_MAX));
    const LogPosition before = parts_.store.last();
    // The shard reports the errors of the store.
    if (!parts_.notes.trim(room, parts_.clock.trusted_until()).value_or(false)) return wake();
    // Logs without old notes must not slow the trimming of the others.
    wake(parts_.store.last() == before ? Duration() : Duration(limits::copy_tend_pause));
  }

  Parts parts_;
  std::uint64_t room_bytes_;
  std::optional<std::uint64_t> room_on_full_disk_;
  Walker walker_;
};

}  // namespace coterie
