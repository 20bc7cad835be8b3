#include "base/wire/write_names.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"
#include "base/planted.h"
#include "base/wire/exact_context.h"

namespace coterie {
namespace {

/// Never returns 0. This is a part of the protocol, so it must not change.
std::uint64_t hash_of_numbers(std::uint64_t number, std::uint64_t seed) {
  std::array<char, 8> bytes{};
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(number >> (8 * i));
  return hash64({bytes.data(), bytes.size()}, seed) | 1;
}

std::uint64_t stamp_at(WallTime time) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time.time_since_epoch().count(), 0))
         << 16;
}

}  // namespace

void WriteName::add_to(wire::Put& put) const {
  put.stamp = stamp;
  put.lane = lane;
  put.repetition = repetition;
  put.is_stamp_rough = is_rough;
}

bool WriteName::is_too_old(std::uint64_t lead_ms) const {
  return repetition != 0 && lane == 0 &&
         std::cmp_greater(lead_ms, (2 * limits::max_clock_skew).count());
}

std::uint64_t WriteName::request_high() const {
  return hash_of_numbers(stamp, lane);
}

bool needs_name(const wire::Put& put, Resolver resolver) {
  return !put.is_delete ||
         (resolver == Resolver::lww && !put.context.starts_with(wire::exact_context_mark));
}

WriteNames::WriteNames(std::uint64_t seed) {
  for (std::size_t i = 0; i < lanes_.size(); ++i) lanes_[i] = hash_of_numbers(i, seed);
}

std::optional<WriteNames::Taken> WriteNames::take(const wire::Key& key, Resolver resolver,
                                                  WallTime now) {
  Taken taken;
  if (resolver != Resolver::lww) {
    const std::uint64_t hash = hash64(key.sort_key, hash64(key.partition_key, key.bucket.value));
    taken.group = static_cast<std::uint32_t>(hash % occupied_.size());
    std::atomic<std::uint64_t>& group = occupied_[taken.group];
    std::uint64_t bits = group.load();
    do {
      taken.lane_bit = is_planted("one lane for all") ? 1 : ~bits & (bits + 1);
      if (taken.lane_bit == 0) return std::nullopt;
    } while (!group.compare_exchange_weak(bits, bits | taken.lane_bit));
    taken.name.lane = lanes_[static_cast<std::size_t>(std::countr_zero(taken.lane_bit))];
  }
  // The stamp comes last, so that it exceeds that of the lane's previous write.
  taken.name.stamp = next_stamp(now);
  return taken;
}

void WriteNames::give_back(Taken& taken, bool is_in_doubt) {
  if (taken.lane_bit == 0) return;
  if (is_in_doubt && !is_planted("lane used after doubt")) {
    // If this fails, a write of another key has replaced the lane already.
    std::uint64_t lane = taken.name.lane;
    lanes_[static_cast<std::size_t>(std::countr_zero(taken.lane_bit))].compare_exchange_strong(
        lane, hash_of_numbers(taken.name.lane, taken.name.stamp));
  }
  occupied_[taken.group] &= ~taken.lane_bit;
  taken.lane_bit = 0;
}

void WriteNames::observe(Timestamp seen, WallTime now) {
  if (seen.value < stamp_at(now) || seen.value > stamp_at(now + limits::max_clock_skew)) return;
  const std::uint64_t stamp = seen.value / stamp_step * stamp_step;
  std::uint64_t last = last_stamp_.load();
  while (last < stamp && !last_stamp_.compare_exchange_weak(last, stamp)) {
  }
}

std::uint64_t WriteNames::next_stamp(WallTime now) {
  std::uint64_t last = last_stamp_.load();
  std::uint64_t next = 0;
  do {
    next = std::max(last + stamp_step, stamp_at(now));
  } while (!last_stamp_.compare_exchange_weak(last, next));
  return next;
}

}  // namespace coterie
