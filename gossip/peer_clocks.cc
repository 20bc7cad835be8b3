#include "gossip/peer_clocks.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/limits.h"

namespace coterie::gossip {

namespace {

constexpr std::size_t asked_most = 128;
constexpr Duration round_trip_most = std::chrono::seconds(10);
/// The maximum rounding error of a clock reading: nodes send their time in whole milliseconds.
constexpr Duration grain = std::chrono::milliseconds(1);
/// The upper limit for a peer's reported time: the year 2223. Much later times would overflow 64
/// bits when converted to nanoseconds.
constexpr std::uint64_t wall_ms_end = 8'000'000'000'000;

}  // namespace

void PeerClocks::asked(Instant now, std::uint32_t sequence, const NodeId& node) {
  // Forget old pings. After such a long round trip, a reply would give too imprecise a reading of
  // the peer's clock.
  std::erase_if(asked_, [now](const Asked& each) { return now - each.when > round_trip_most; });
  const bool is_again = std::ranges::any_of(
      asked_, [&](const Asked& each) { return each.sequence == sequence && each.node == node; });
  if (is_again) return;
  if (asked_.size() >= asked_most) asked_.erase(asked_.begin());
  asked_.push_back({.sequence = sequence, .node = node, .when = now});
}

void PeerClocks::heard(Instant now, std::uint32_t sequence, const NodeId& node,
                       std::uint64_t wall_ms, std::optional<std::uint64_t> agreed_ms) {
  const auto asked = std::ranges::find_if(
      asked_, [&](const Asked& each) { return each.sequence == sequence && each.node == node; });
  if (asked == asked_.end()) return;
  const Duration round_trip = now - asked->when;
  asked_.erase(asked);
  if (wall_ms >= wall_ms_end) return;
  const Instant read = now - round_trip / 2;
  const std::chrono::milliseconds wall{static_cast<std::int64_t>(wall_ms)};
  Kept fresh{.base = wall - read.time_since_epoch(), .error = round_trip / 2 + grain, .when = now};
  if (agreed_ms && *agreed_ms < wall_ms_end) {
    fresh.agreed_ahead = std::chrono::milliseconds(static_cast<std::int64_t>(*agreed_ms)) - wall;
  }
  const auto known = kept_.find(node);
  if (known != kept_.end()) {
    const Duration known_error = error_at(known->second, now);
    const Duration apart = std::chrono::abs(fresh.base - known->second.base);
    // Two readings of the same clock normally differ by at most the sum of their error bounds. If
    // they differ by more, somebody has set the other node's clock.
    const bool was_set = apart > fresh.error + known_error;
    if (!was_set && known_error < fresh.error) {
      if (std::exchange(known->second.agreed_ahead, fresh.agreed_ahead) != fresh.agreed_ahead)
        ++revision_;
      return;
    }
  }
  kept_[node] = fresh;
  ++revision_;
}

void PeerClocks::forget(const NodeId& node) {
  if (kept_.erase(node) > 0) ++revision_;
}

std::vector<ClockReading> PeerClocks::readings(Instant now) const {
  std::vector<ClockReading> out = all_readings(now);
  std::erase_if(out, [](const ClockReading& reading) { return reading.is_rough; });
  return out;
}

std::vector<ClockReading> PeerClocks::all_readings(Instant now) const {
  std::vector<ClockReading> out;
  for (const auto& [node, kept] : kept_) {
    const Duration error = error_at(kept, now);
    out.push_back(
        {.node = node, .base = kept.base, .error = error, .is_rough = error > error_most_});
    if (kept.agreed_ahead) out.back().agreed = kept.base + *kept.agreed_ahead;
  }
  return out;
}

Duration PeerClocks::error_at(const Kept& kept, Instant now) {
  return kept.error + (now - kept.when) * limits::clock_drift_ppm / 1'000'000;
}

}  // namespace coterie::gossip
