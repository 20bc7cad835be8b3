#include "node/control/members/clock_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/limits.h"
#include "base/sealed_file.h"
#include "node/common/identity.h"

namespace coterie {
namespace {

constexpr const char* clock_path = "clock";
constexpr SealedFile clock_file{.name = "the file `clock` in the data directory"};
constexpr Duration clock_keep_interval = std::chrono::seconds(5);
/// A much later time would overflow when it is converted to nanoseconds.
constexpr std::uint64_t kept_time_most_ms = 8'000'000'000'000;
/// The time in which a live member should have answered a ping over UDP.
constexpr Duration clock_reading_timeout = std::chrono::seconds(3);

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

void ClockWatch::open() {
  const auto stored = read_file(seams_.files.blocking(), clock_path);
  if (!stored || !*stored) return;
  const auto content = clock_file.unseal(**stored);
  if (!content) return;
  ByteReader reader(*content);
  const std::uint64_t agreed_ms = reader.u64();
  if (!reader.finished() || agreed_ms > kept_time_most_ms) return;
  cluster_clock_.recall(seams_.clock.now(), WallTime(std::chrono::milliseconds(agreed_ms)));
}

std::size_t ClockWatch::voting_clocks() const {
  const auto& epoch = epochs_.newest();
  if (epoch == nullptr) return 0;
  return epoch->members().size() + (epoch->member(gossip_.self().id) == nullptr ? 1 : 0);
}

bool ClockWatch::judge() {
  const Instant now = seams_.clock.now();
  const auto& clocks = gossip_.clocks();
  const std::size_t voting = voting_clocks();
  bool has_changed = false;
  if (clocks.revision() != judged_ || voting != judged_clocks_ || voting == 1) {
    judged_ = clocks.revision();
    judged_clocks_ = voting;
    has_changed =
        cluster_clock_.judge(now, seams_.clock.wall_now(),
                             of_members(clocks.all_readings(now), epochs_.newest().get()), voting);
  }
  keep(now);
  return has_changed;
}

bool ClockWatch::give_up_check() {
  const Instant now = seams_.clock.now();
  first_refusal_ = std::min(first_refusal_, now);
  return now - first_refusal_ >= clock_reading_timeout && cluster_clock_.give_up_check();
}

void ClockWatch::keep(Instant now) {
  const auto agreed = cluster_clock_.agreed();
  if (!agreed || now < next_keep_ || judged_clocks_ < 2) return;
  if (epochs_.newest()->member(gossip_.self().id) == nullptr) return;
  Bytes content;
  ByteWriter(content).u64(static_cast<std::uint64_t>((*agreed + now.time_since_epoch()) /
                                                     std::chrono::milliseconds(1)));
  next_keep_ = Instant::max();
  // After an error, the older time in the file is still a lower bound.
  seams_.files.replace(clock_path, clock_file.seal(content), [this](const Result<void>&) {
    next_keep_ = seams_.clock.now() + clock_keep_interval;
  });
}

bool ClockWatch::is_settled() const {
  const auto& epoch = epochs_.newest();
  const bool is_alone = epoch != nullptr && epoch->members().size() <= 1;
  return is_alone || cluster_clock_.trust() == ClockTrust::agreed ||
         seams_.clock.now() - started_ >= limits::clock_patience;
}

ClockStatus ClockWatch::status() const {
  const Instant now = seams_.clock.now();
  return cluster_clock_.status(now, seams_.clock.wall_now(),
                               of_members(gossip_.clocks().readings(now), epochs_.newest().get()));
}

}  // namespace coterie
