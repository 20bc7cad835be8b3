#include "bench/verify/judge/figures.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

namespace coterie::bench::verify {
namespace {

constexpr Micros shortest_interval = 250'000;
constexpr Micros intervals_most = 600;

bool is_request_of_load(const Operation& operation) {
  return operation.action != Action::result && !operation.is_final;
}

/// Returns the longest gap in `successes` that overlaps the span. It counts only from `from` on.
Micros longest_gap(const std::vector<Micros>& successes, Micros from, Micros to) {
  Micros longest = 0;
  for (auto next = std::ranges::upper_bound(successes, from); next != successes.end() && from < to;
       from = *next++) {
    longest = std::max(longest, *next - from);
  }
  return longest;
}

}  // namespace

Spread spread_of(std::vector<Micros> times) {
  if (times.empty()) return {};
  std::ranges::sort(times);
  const auto at = [&times](std::size_t percent) {
    return times[(times.size() * percent + 99) / 100 - 1];
  };
  return {.median = at(50), .p99 = at(99), .most = times.back()};
}

Pauses pauses_of(const History& history) {
  std::map<Workload, std::vector<Micros>> successes;
  for (const Part& part : history.parts) successes[part.workload] = {history.duration};
  for (const Operation& each : history.operations) {
    if (is_request_of_load(each) && !each.has_error() && each.end < history.duration) {
      successes[history.parts[each.part].workload].push_back(each.end);
    }
  }
  for (auto& [workload, ends] : successes) std::ranges::sort(ends);
  const auto longest_between = [&successes](Micros from, Micros to) {
    Pause longest;
    for (const auto& [workload, ends] : successes) {
      const Micros gap = longest_gap(ends, from, to);
      if (gap >= longest.length) longest = {gap, workload};
    }
    return longest;
  };
  Pauses out{.longest = longest_between(0, history.duration)};
  for (const Fault& fault : history.faults) {
    out.of_faults.push_back(longest_between(fault.start, fault.end));
  }
  return out;
}

Timeline timeline_of(const History& history) {
  Timeline out{.step =
                   (history.duration / intervals_most / shortest_interval + 1) * shortest_interval};
  out.intervals.resize(static_cast<std::size_t>(history.duration / out.step) + 1);
  std::vector<std::vector<Micros>> latencies(out.intervals.size());
  for (const Operation& each : history.operations) {
    if (!is_request_of_load(each)) continue;
    const auto index = static_cast<std::size_t>(std::min(each.end, history.duration) / out.step);
    Interval& interval = out.intervals[index];
    if (each.has_error()) {
      ++(each.outcome == Outcome::failed ? interval.failed : interval.unknown);
    } else {
      ++interval.succeeded;
      latencies[index].push_back(each.end - each.start);
    }
  }
  for (std::size_t i = 0; i < latencies.size(); ++i) {
    out.intervals[i].latency = spread_of(std::move(latencies[i]));
  }
  return out;
}

}  // namespace coterie::bench::verify
