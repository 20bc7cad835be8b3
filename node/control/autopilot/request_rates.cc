#include "node/control/autopilot/request_rates.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <utility>

#include "base/planted.h"

namespace coterie {
namespace {

constexpr auto recent_time_least = std::chrono::seconds(5);

RequestCounts counts_of(const std::vector<RequestCounts>& all, PartitionId partition) {
  const auto found = std::ranges::lower_bound(all, partition, {}, &RequestCounts::partition);
  return found != all.end() && found->partition == partition ? *found : RequestCounts{};
}

}  // namespace

void RequestRates::note(Instant now, std::vector<RequestCounts> counts) {
  // A shard that has not answered in time is missing. Its counters stay as they were, so that its
  // whole past does not fall into the next interval.
  if (!samples_.empty()) {
    std::vector<RequestCounts> merged;
    std::ranges::set_union(counts, samples_.back().counts, std::back_inserter(merged), {},
                           &RequestCounts::partition, &RequestCounts::partition);
    counts = std::move(merged);
  }
  samples_.push_back({.at = now, .counts = std::move(counts)});
  if (samples_.size() > intervals + 1) samples_.pop_front();
}

wire::PartitionRequests RequestRates::rate(const Sample& from, const Sample& to,
                                           PartitionId partition, std::uint32_t replicas) {
  const RequestCounts before = counts_of(from.counts, partition);
  const RequestCounts after = counts_of(to.counts, partition);
  const std::chrono::duration<double, std::ratio<60>> minutes =
      std::max<Duration>(to.at - from.at, std::chrono::milliseconds(100));
  const auto per_minute = [&](std::uint64_t RequestCounts::*counter) {
    return static_cast<double>(after.*counter - std::min(after.*counter, before.*counter)) /
           minutes.count();
  };
  const double shared =
      per_minute(&RequestCounts::free) / replicas + per_minute(&RequestCounts::writes) / 2;
  return {.partition = partition,
          .led = static_cast<std::uint64_t>(per_minute(&RequestCounts::led)),
          .shared = static_cast<std::uint64_t>(shared)};
}

std::vector<wire::PartitionRequests> RequestRates::lasting(std::uint32_t replicas) const {
  std::vector<wire::PartitionRequests> out;
  if (samples_.empty()) return out;
  const auto reached = [](std::array<std::uint64_t, intervals> rates) {
    std::ranges::sort(rates, std::greater{});
    return rates[is_planted("autopilot follows bursts") ? 0 : intervals / 2];
  };
  for (const RequestCounts& counts : samples_.back().counts) {
    std::array<std::uint64_t, intervals> led = {};
    std::array<std::uint64_t, intervals> shared = {};
    for (std::size_t i = 0; i + 1 < samples_.size(); ++i) {
      const auto one = rate(samples_[i], samples_[i + 1], counts.partition, replicas);
      led[i] = one.led;
      shared[i] = one.shared;
    }
    const wire::PartitionRequests one{counts.partition, reached(led), reached(shared)};
    if (one.led + one.shared != 0) out.push_back(one);
  }
  return out;
}

std::vector<wire::PartitionRequests> RequestRates::recent(Instant now,
                                                          const std::vector<RequestCounts>& counts,
                                                          std::uint32_t replicas) const {
  std::vector<wire::PartitionRequests> out;
  if (samples_.empty()) return out;
  const Sample* from = &samples_.front();
  for (const Sample& sample : samples_) {
    if (now - sample.at >= recent_time_least) from = &sample;
  }
  const Sample to{.at = now, .counts = counts};
  for (const RequestCounts& each : counts) {
    const auto one = rate(*from, to, each.partition, replicas);
    if (one.led + one.shared != 0) out.push_back(one);
  }
  return out;
}

}  // namespace coterie
