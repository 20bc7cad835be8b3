#include "node/service/activity/report.h"

#include <bit>
#include <functional>
#include <numeric>
#include <tuple>

namespace coterie::activity {
namespace {

/// A lookup table for finding a duration's histogram entry quickly. Element n is the lowest entry
/// that an n-bit number of microseconds can fall into. For example, element 4 is for 8 to 15 us.
constexpr auto first_bounds = [] {
  std::array<std::uint8_t, 64> out{};
  for (std::size_t bits = 1; bits < out.size(); ++bits) {
    for (const std::int64_t bound : Latencies::bounds_us) {
      if (bound < std::int64_t{1} << (bits - 1)) ++out[bits];
    }
  }
  return out;
}();

template <class Entry, class Field>
void keep_greatest(std::vector<Entry>& list, std::size_t most, Field field) {
  const auto kept = static_cast<std::ptrdiff_t>(std::min(most, list.size()));
  std::ranges::partial_sort(list, list.begin() + kept, std::greater{}, field);
  list.erase(list.begin() + kept, list.end());
}

}  // namespace

void Latencies::add(Duration duration) {
  const auto us = static_cast<std::uint64_t>(std::max<std::int64_t>(duration.count(), 0)) / 1000;
  std::size_t index = first_bounds[static_cast<std::size_t>(std::bit_width(us))];
  // Each histogram bound is at least twice the previous one, so `index` is at most one too low.
  if (index < bounds_us.size() && static_cast<std::int64_t>(us) > bounds_us[index]) ++index;
  ++counts[index];
  sum_us += us;
}

void Latencies::add(const Latencies& other) {
  for (std::size_t i = 0; i < counts.size(); ++i) counts[i] += other.counts[i];
  sum_us += other.sum_us;
}

std::uint64_t Latencies::count() const {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

void Report::add(const Report& other) {
  const auto labels = [](const Series& s) { return std::tuple(s.bucket, s.protocol, s.operation); };
  for (const Series& each : other.series) {
    const auto at = std::ranges::lower_bound(series, labels(each), {}, labels);
    if (at != series.end() && labels(*at) == labels(each)) {
      at->latencies.add(each.latencies);
    } else {
      series.insert(at, each);
    }
  }
  const auto append = [](auto& to, const auto& from) {
    to.insert(to.end(), from.begin(), from.end());
  };
  append(hot_keys, other.hot_keys);
  append(hot_partitions, other.hot_partitions);
  append(sibling_keys, other.sibling_keys);
  append(slow_requests, other.slow_requests);
  coordinated += other.coordinated;
  slow_total += other.slow_total;
  trim();
}

void Report::trim() {
  keep_greatest(hot_keys, limits::top_list_entries, &HotKey::per_second);
  keep_greatest(hot_partitions, limits::top_list_entries, &HotPartition::per_second);
  keep_greatest(sibling_keys, limits::top_list_entries, &SiblingKey::siblings);
  keep_greatest(slow_requests, limits::slow_requests_kept, &SlowRequest::ended);
}

}  // namespace coterie::activity
