#include "node/control/members/clock_watch.h"

#include <vector>

#include "base/limits.h"

namespace coterie {
namespace {

/// Drops the clock readings of nodes that are not members, because a removed node's clock might no
/// longer be synchronized. If there is no epoch yet, returns all readings.
std::vector<gossip::ClockReading> of_members(std::vector<gossip::ClockReading> readings,
                                             const Epoch* epoch) {
  if (epoch == nullptr) return readings;
  std::erase_if(readings, [epoch](const gossip::ClockReading& reading) {
    return epoch->member(reading.node) == nullptr;
  });
  return readings;
}

}  // namespace

bool ClockWatch::judge() {
  const auto& clocks = gossip_.clocks();
  if (clocks.revision() == judged_) return false;
  judged_ = clocks.revision();
  const Instant now = clock_.now();
  return cluster_clock_.judge(now, clock_.wall_now(),
                              of_members(clocks.readings(now), epochs_.newest().get()));
}

bool ClockWatch::is_settled() const {
  const auto& epoch = epochs_.newest();
  const bool is_alone = epoch != nullptr && epoch->members().size() <= 1;
  return is_alone || cluster_clock_.bounds() || clock_.now() - started_ >= limits::clock_patience;
}

ClockStatus ClockWatch::status() const {
  const Instant now = clock_.now();
  return cluster_clock_.status(now, clock_.wall_now(),
                               of_members(gossip_.clocks().readings(now), epochs_.newest().get()));
}

}  // namespace coterie
