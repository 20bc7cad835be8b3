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
/// Large allocations may exceed the usual mark by 1/6 of it. That is 7/8 of the memory limit.
constexpr std::uint64_t brake_excess_part = 6;
/// Allocations up to this size are always allowed, so that blocks of files can still be read.
constexpr std::size_t brake_harmless_bytes = 8U << 20;

}  // namespace

bool MemoryBrake::has_room_for(std::size_t bytes, Instant now) {
  if (bytes <= brake_harmless_bytes) return true;
  const std::uint64_t excess = usual_mark_bytes_ / brake_excess_part;
  if (bytes <= excess && !is_on(now) && mark_bytes_ == usual_mark_bytes_) return true;
  const std::uint64_t ceiling = usual_mark_bytes_ + excess;
  const std::uint64_t most = ceiling - std::min<std::uint64_t>(ceiling, bytes);
  return measure(most, now) <= most;
}

/// Returns the memory in use. Above `wanted_bytes`, it first makes the allocator release its free
/// memory, unless it has done so recently.
std::uint64_t MemoryBrake::measure(std::uint64_t wanted_bytes, Instant now) {
  const std::uint64_t used = process_.used_bytes();
  if (used <= wanted_bytes || now < next_give_back_) return used;
  next_give_back_ = now + brake_give_back_pause;
  process_.give_back();
  return process_.used_bytes();
}

void MemoryBrake::look(Instant now) {
  const std::uint64_t used = measure(mark_bytes_, now);
  const std::uint64_t step = usual_mark_bytes_ / brake_step_part;
  if (on_since_ <= now - brake_patience) mark_bytes_ = std::max(mark_bytes_, used + step);
  // A raised mark falls with the memory, so that new requests cannot take what others have freed.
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
