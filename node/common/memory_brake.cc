#include "node/common/memory_brake.h"

#include <algorithm>
#include <chrono>

namespace coterie {
namespace {

/// The brake looks again before a process that grows this fast can reach the mark.
constexpr std::uint64_t brake_growth_bytes_a_ms = 8U << 20;
constexpr auto brake_give_back_pause = std::chrono::milliseconds(20);
constexpr auto brake_warning_pause = std::chrono::minutes(1);
/// After refusing for this long, the brake allows a further 1/64 of its usual mark.
constexpr auto brake_patience = std::chrono::seconds(1);
constexpr std::uint64_t brake_step_part = 64;

}  // namespace

Error MemoryBrake::refusal() {
  return {.code = ErrorCode::overloaded,
          .message = "this node is short of memory (limits.memory_bytes); try again later",
          .retry_after_ms = 50};
}

void MemoryBrake::look(Instant now) {
  std::uint64_t used = process_.used_bytes();
  if (used > mark_bytes_ && now >= next_give_back_) {
    next_give_back_ = now + brake_give_back_pause;
    process_.give_back();
    used = process_.used_bytes();
  }
  const std::uint64_t step = usual_mark_bytes_ / brake_step_part;
  if (on_since_ <= now - brake_patience) mark_bytes_ = std::max(mark_bytes_, used + step);
  // Memory that has been freed was held by requests. Otherwise a lasting overload would raise the
  // mark step by step, until the kernel ends the node.
  mark_bytes_ = std::min(mark_bytes_, std::max(usual_mark_bytes_, used + step));
  on_since_ = used > mark_bytes_ ? std::min(on_since_, now) : Instant::max();
  if (used > mark_bytes_ && now >= next_warning_) {
    next_warning_ = now + brake_warning_pause;
    process_.warn(used);
  }
  const std::uint64_t room = mark_bytes_ - std::min(used, mark_bytes_);
  next_look_ = now + std::chrono::milliseconds(1 + room / brake_growth_bytes_a_ms);
}

}  // namespace coterie
