#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/instant.h"

namespace coterie {

/// Tells a shard to refuse requests while the process uses too much memory. The sizes of buffers
/// cannot do that alone: a read, for example, learns the size of its value only when it has it.
///
/// If refusals do not help, requests do not hold the memory. The brake then raises its mark a
/// little, so that the node never stops serving. Used by one thread.
class MemoryBrake {
 public:
  struct Process {
    std::function<std::uint64_t()> used_bytes;
    std::function<void()> give_back;  ///< makes the allocator return its free memory
    std::function<void(std::uint64_t used_bytes)> warn;
  };

  MemoryBrake(std::uint64_t mark_bytes, Process process)
      : usual_mark_bytes_(mark_bytes), mark_bytes_(mark_bytes), process_(std::move(process)) {}

  /// Measures the process if that is due. Cheap enough for each request.
  bool is_on(Instant now) {
    if (now >= next_look_) look(now);
    return on_since_ != Instant::max();
  }
  /// Returns false if a step that takes so much memory at once could end the process. This check
  /// ignores the raised mark.
  bool has_room_for(std::size_t bytes, Instant now);

 private:
  std::uint64_t measure(std::uint64_t wanted_bytes, Instant now);
  void look(Instant now);

  std::uint64_t usual_mark_bytes_;
  std::uint64_t mark_bytes_;
  Process process_;
  Instant on_since_ = Instant::max();
  Instant next_look_ = Instant::min();
  Instant next_give_back_ = Instant::min();
  Instant next_warning_ = Instant::min();
};

}  // namespace coterie
