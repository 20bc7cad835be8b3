#include "bench/verify/judge/figures.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <utility>

namespace coterie::bench::verify {
namespace {

constexpr Micros shortest_interval = 250'000;
constexpr Micros intervals_most = 600;

bool is_request_of_load(const Operation& operation) {
  return operation.action != Action::result && !operation.is_final;
}

struct Span {
  Micros start = 0;
  Micros end = 0;
};

/// Returns the pauses of one workload in order. Each lasts from a success, or from the next request
/// if the clients were idle, to the next success.
std::vector<Span> pauses_between(std::vector<const Operation*> requests, Micros duration) {
  std::ranges::sort(requests, std::greater(), &Operation::end);
  std::vector<Span> pauses;
  Span open{.start = duration, .end = duration};
  for (const Operation* each : requests) {
    if (!each->has_error() && each->end < duration) {
      pauses.push_back({std::max(open.start, each->end), open.end});
      open.end = each->end;
    }
    open.start = std::min(open.start, each->start);
  }
  pauses.push_back(open);
  std::ranges::reverse(pauses);
  return pauses;
}

/// Returns the longest pause that overlaps the span. It counts only from `from` on.
Micros longest_of(const std::vector<Span>& pauses, Micros from, Micros to) {
  Micros longest = 0;
  for (auto pause = std::ranges::upper_bound(pauses, from, {}, &Span::end);
       pause != pauses.end() && pause->start < to; ++pause) {
    longest = std::max(longest, pause->end - std::max(pause->start, from));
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
  std::map<Workload, std::vector<const Operation*>> requests;
  for (const Operation& each : history.operations) {
    if (is_request_of_load(each)) requests[history.parts[each.part].workload].push_back(&each);
  }
  std::map<Workload, std::vector<Span>> pauses;
  for (auto& [workload, its] : requests) {
    pauses[workload] = pauses_between(std::move(its), history.duration);
  }
  const auto longest_between = [&pauses](Micros from, Micros to) {
    Pause longest;
    for (const auto& [workload, its] : pauses) {
      const Micros gap = longest_of(its, from, to);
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
