#include "node/control/members/cluster_clock.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"

namespace coterie {
namespace {

using ClockReadings = std::vector<gossip::ClockReading>;

/// In a large cluster, so many clocks count as a majority. A node reads only a few each second.
constexpr std::size_t agreeing_clocks_most = 7;
/// An upper bound that no clock reaches, and that does not overflow: the year 2220.
constexpr Duration no_upper_bound = std::chrono::years(250);

Duration base_of(Instant now, WallTime wall) {
  return wall.time_since_epoch() - now.time_since_epoch();
}

std::size_t clocks_needed(std::size_t known, std::size_t members) {
  return std::max(known / 2 + 1, std::min(members / 2 + 1, agreeing_clocks_most));
}

/// Returns the range in which the median of all members' clocks lies, whatever the unknown clocks
/// show. Returns nullopt if too few are known. `own` is one of the clocks.
std::optional<ClockBounds> median(Duration own, const ClockReadings& peers, std::size_t members) {
  if (is_planted("lone clock")) return ClockBounds{own, own};
  std::vector<Duration> all = {own};
  for (const auto& peer : peers) {
    if (!peer.is_rough) all.push_back(peer.base);
  }
  const std::size_t needed = clocks_needed(all.size(), members);
  if (all.size() < needed) return std::nullopt;
  std::ranges::sort(all);
  return ClockBounds{.least = all[all.size() - needed], .most = all[needed - 1]};
}

/// Returns the earliest time that a peer calls agreed.
std::optional<Duration> agreed_at_peers(const ClockReadings& peers) {
  std::optional<Duration> out;
  for (const auto& peer : peers) {
    if (peer.agreed && !peer.is_rough) out = std::min(*peer.agreed, out.value_or(*peer.agreed));
  }
  return out;
}

/// Returns the latest time that a majority of the clocks has reached. If fewer clocks are known, it
/// is that of the earliest, and only `passed` is certain. A clock before `passed` is wrong and does
/// not count, unless all are.
ClockBounds reached_by_most(Duration own, const ClockReadings& peers, std::size_t members,
                            std::optional<Duration> passed) {
  std::vector<ClockBounds> all = {{own, own}};
  for (const auto& peer : peers) {
    const Duration shown = peer.agreed.value_or(peer.base);
    all.push_back({shown - peer.error, shown + peer.error});
  }
  const std::size_t needed = clocks_needed(all.size(), members);
  std::ranges::sort(all, std::greater(),
                    [](const ClockBounds& each) { return std::pair(each.most, each.least); });
  if (passed && all.front().most >= *passed) {
    std::erase_if(all, [&passed](const ClockBounds& each) { return each.most < *passed; });
  }
  if (all.size() >= needed) return all[needed - 1];
  all.back().passed = passed.value_or(Duration{0});
  return all.back();
}

Duration signed_distance(Duration value, Duration least, Duration most) {
  return value - std::clamp(value, least, most);
}

}  // namespace

void ClusterClock::recall(Instant now, WallTime agreed) {
  passed_ = base_of(now, agreed) - limits::max_clock_skew;
  bounds_ =
      ClockBounds{.least = *passed_, .most = std::max(*passed_, no_upper_bound), .passed = passed_};
}

bool ClusterClock::judge(Instant now, WallTime wall, const ClockReadings& peers,
                         std::size_t members) {
  const Duration own = base_of(now, wall);
  if (members == 1) {
    const bool has_changed = bounds_ || trust_ != ClockTrust::agreed;
    bounds_.reset();
    trust_ = ClockTrust::agreed;
    agreed_ = own;
    return has_changed;
  }
  const auto middle =
      peers.empty() ? std::nullopt : median(own, peers, std::max<std::size_t>(members, 2));
  if (middle && middle->most - middle->least <= limits::max_clock_skew) {
    return follow(*middle, ClockTrust::agreed);
  }
  // The only member has got others, and keeps its time until they outvote it.
  if (agreed_ && !bounds_) return follow({*agreed_, *agreed_}, ClockTrust::agreed);
  if (peers.empty() || is_planted("disputed clock")) return false;
  const auto told = agreed_at_peers(peers);
  const auto is_own = [own](Duration time) {
    return std::chrono::abs(time - own) <= limits::max_clock_skew;
  };
  // If the peers confirm the wall clock, the monotonic clock has stood still, as in a paused VM.
  if (told && (!agreed_ || (is_own(*told) && !is_own(*agreed_)))) {
    return follow({*told, *told}, ClockTrust::agreed);
  }
  return !agreed_ && follow(reached_by_most(own, peers, members, passed_), ClockTrust::provisional);
}

bool ClusterClock::give_up_check() {
  if (trust_ != ClockTrust::unverified) return false;
  trust_ = ClockTrust::provisional;
  if (!bounds_) bounds_ = ClockBounds{Duration{0}, no_upper_bound, Duration{0}};
  return true;
}

bool ClusterClock::follow(const ClockBounds& time, ClockTrust trust) {
  const ClockBounds fresh{.least = time.least - limits::max_clock_skew,
                          .most = time.most + limits::max_clock_skew,
                          .passed = time.passed};
  const bool is_same = bounds_ && trust == trust_ && bounds_->passed == fresh.passed &&
                       std::chrono::abs(bounds_->least - fresh.least) < limits::clock_step &&
                       std::chrono::abs(bounds_->most - fresh.most) < limits::clock_step;
  if (is_same) return false;
  bounds_ = fresh;
  trust_ = trust;
  if (trust == ClockTrust::agreed) agreed_ = time.least + (time.most - time.least) / 2;
  return true;
}

ClockStatus ClusterClock::status(Instant now, WallTime wall,
                                 const std::vector<gossip::ClockReading>& peers) const {
  const Duration own = base_of(now, wall);
  const ClockBounds middle = *median(own, peers, 0);
  ClockStatus out{
      .ahead = signed_distance(own, middle.least, middle.most), .disputed_by = {}, .peers = {}};
  if (bounds_) out.clamped_by = signed_distance(own, bounds_->least, bounds_->most);
  // The node may follow another time than the median of the clocks that it knows now.
  if (std::chrono::abs(out.clamped_by) > std::chrono::abs(out.ahead)) {
    out.ahead = out.clamped_by + (out.clamped_by > Duration{0} ? 1 : -1) * limits::max_clock_skew;
  }
  const Duration apart = middle.most - middle.least;
  if (apart > limits::max_clock_skew) out.disputed_by = apart;
  for (const auto& peer : peers) {
    out.peers.push_back({.node = peer.node, .ahead = peer.base - own, .error = peer.error});
  }
  return out;
}

}  // namespace coterie
