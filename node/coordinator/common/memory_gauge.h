#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/error.h"

namespace coterie {

/// Tells the parts of a shard whether the process is short of memory. A node asks its MemoryBrake
/// (node/common/memory_brake.h). A default gauge always reports enough memory.
class MemoryGauge {
 public:
  /// A node that is short of memory still sends answers up to this size.
  static constexpr std::size_t small_answer_bytes = 16U << 10;

  MemoryGauge() = default;
  MemoryGauge(std::function<bool()> is_short, std::function<bool(std::size_t)> has_room_for)
      : is_short_(std::move(is_short)), has_room_for_(std::move(has_room_for)) {}

  [[nodiscard]] bool is_short() const { return is_short_ && is_short_(); }
  /// Returns false if allocating `bytes` at once could get the process killed.
  [[nodiscard]] bool has_room_for(std::size_t bytes) const {
    return !has_room_for_ || has_room_for_(bytes);
  }
  [[nodiscard]] static Error refusal(std::uint32_t retry_after_ms = 50) {
    return {.code = ErrorCode::overloaded,
            .message = "this node is short of memory (limits.memory_bytes); try again later",
            .retry_after_ms = retry_after_ms};
  }

 private:
  std::function<bool()> is_short_;
  std::function<bool(std::size_t)> has_room_for_;
};

}  // namespace coterie
