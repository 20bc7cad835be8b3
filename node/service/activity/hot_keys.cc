#include "node/service/activity/hot_keys.h"

#include <algorithm>
#include <span>
#include <utility>

namespace coterie::activity {
namespace {

/// Sampling slows down under load: each time this many samples have been taken, the mean gap
/// between samples grows by one request.
constexpr std::uint32_t samples_a_step = 16;
/// The minimum number of samples for a key to be reported as hot. A key with fewer may have been
/// sampled by chance.
constexpr std::uint32_t samples_of_hot_key = 3;
/// The table of key counters is set-associative: each key maps to a group of this many slots.
constexpr std::size_t slots_a_key = 4;

bool has_same_key(const Subject& a, const Subject& b) {
  return a.token == b.token && a.bucket == b.bucket && a.key.view() == b.key.view();
}

}  // namespace

void HotKeys::set_partitions(std::uint32_t partitions) {
  current_.partitions.resize(partitions);
  previous_.partitions.resize(partitions);
}

void HotKeys::sample(const Subject& subject, Instant now) {
  if (now >= current_.end) begin_period(now);
  current_.partitions[subject.partition.value] += weight_;
  if (!subject.key.view().empty()) count_key(subject);
  weight_ = 1 + ++current_.samples / samples_a_step;
  // The gap between samples is random. A fixed gap could always hit the same key if a client uses
  // its keys in a fixed order.
  until_sample_ = 1 + static_cast<std::uint32_t>(random_.below(2 * weight_ - 1));
}

void HotKeys::begin_period(Instant now) {
  std::swap(current_, previous_);
  current_.end = now + limits::hot_keys_period;
  current_.samples = 0;
  std::ranges::fill(current_.keys, Counted{});
  std::ranges::fill(current_.partitions, 0);
  weight_ = 1;
}

void HotKeys::count_key(const Subject& subject) {
  const std::size_t group = subject.token.value % (limits::hot_keys_counted / slots_a_key);
  const auto slots = std::span(current_.keys).subspan(group * slots_a_key, slots_a_key);
  auto slot = std::ranges::find_if(
      slots, [&](const Counted& each) { return has_same_key(each.subject, subject); });
  if (slot == slots.end()) {
    slot = std::ranges::min_element(slots, {}, &Counted::lead);
    if (slot->lead > 0) {
      for (Counted& each : slots) --each.lead;
      return;
    }
    *slot = {.subject = subject};
    slot->subject.sort_key.assign({});
  }
  ++slot->lead;
  ++slot->samples;
  slot->requests += weight_;
}

void HotKeys::report(Instant now, Report& out) const {
  std::vector<double> partitions(current_.partitions.size());
  double seconds = 0;
  for (const Period* period : {&previous_, &current_}) {
    if (period->end + limits::hot_keys_period < now) continue;
    const std::chrono::duration<double> age = now - (period->end - limits::hot_keys_period);
    seconds = std::max({seconds, age.count(), 1.0});
    for (std::size_t p = 0; p < partitions.size(); ++p) {
      partitions[p] += period->partitions[p] / seconds;
    }
    for (const Counted& key : period->keys) {
      if (key.samples < samples_of_hot_key) continue;
      auto at = std::ranges::find_if(
          out.hot_keys, [&](const auto& each) { return has_same_key(each.subject, key.subject); });
      if (at == out.hot_keys.end()) at = out.hot_keys.insert(at, {.subject = key.subject});
      at->per_second += static_cast<double>(key.requests) / seconds;
    }
  }
  for (std::uint32_t p = 0; p < partitions.size(); ++p) {
    if (partitions[p] > 0) out.hot_partitions.push_back({PartitionId{p}, partitions[p]});
  }
}

}  // namespace coterie::activity
