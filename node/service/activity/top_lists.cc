#include "node/service/activity/top_lists.h"

#include <algorithm>
#include <span>
#include <string>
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

std::string ms_text(Duration duration) {
  const auto tenths = duration / std::chrono::microseconds(100);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " ms";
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

void SiblingKeys::update(const Subject& subject, std::size_t siblings, Instant now) {
  auto at = std::ranges::find_if(keys_, [&](const Key& key) {
    return key.subject.token == subject.token &&
           key.subject.sort_key.view() == subject.sort_key.view();
  });
  if (at != keys_.end()) {
    at->seen = now;
    if (std::exchange(at->siblings, siblings) == siblings) return;
  } else if (!may_enter(siblings, now)) {
    return;
  } else {
    keys_.push_back({.subject = subject, .siblings = siblings, .seen = now});
  }
  prune(now);
}

void SiblingKeys::prune(Instant now) {
  std::erase_if(keys_, [now](const Key& key) { return key.siblings <= 1 || key.expiry() < now; });
  if (keys_.size() > limits::top_list_entries) {
    keys_.erase(std::ranges::min_element(keys_, {}, &Key::siblings));
  }
  listed_ = 0;
  fewest_ = keys_.size() < limits::top_list_entries ? 1 : SIZE_MAX;
  first_expiry_ = Instant::max();
  for (const Key& key : keys_) {
    listed_ |= bit_of(key.subject);
    fewest_ = std::min(fewest_, key.siblings);
    first_expiry_ = std::min(first_expiry_, key.expiry());
  }
}

void SiblingKeys::report(Instant now, WallTime wall, Report& out) const {
  for (const Key& key : keys_) {
    if (key.expiry() < now) continue;
    const auto age = std::chrono::floor<std::chrono::milliseconds>(now - key.seen);
    out.sibling_keys.push_back({key.subject, key.siblings, wall - age});
  }
}

void SlowLog::add(const SlowRequest& request, std::string_view bucket, Instant now) {
  if (last_.size() < limits::slow_requests_kept) last_.emplace_back();
  last_[total_++ % limits::slow_requests_kept] = request;
  if (now < next_line_) {
    ++skipped_;
    return;
  }
  const Instant burst_start = now - (limits::slow_lines_burst - 1) * limits::slow_line_interval;
  next_line_ = std::max(next_line_, burst_start) + limits::slow_line_interval;
  write(request, bucket);
  skipped_ = 0;
}

void SlowLog::write(const SlowRequest& request, std::string_view bucket) {
  const std::uint64_t partition = request.subject.partition.value;
  std::string line = std::string(request.protocol) + " " + std::string(name(request.operation)) +
                     " in bucket " + std::string(bucket) + ", partition " +
                     std::to_string(partition) + ", took " + ms_text(request.total) + ": queue " +
                     ms_text(request.queue()) + ", disk " + ms_text(request.disk) + ", owners " +
                     ms_text(request.owners);
  std::vector<LogField> fields = {{"protocol", request.protocol},
                                  {"operation", name(request.operation)},
                                  {"bucket", bucket},
                                  {"partition", partition},
                                  {"total_ms", in_ms(request.total)},
                                  {"queue_ms", in_ms(request.queue())},
                                  {"disk_ms", in_ms(request.disk)},
                                  {"owners_ms", in_ms(request.owners)},
                                  {"forwarded", request.is_forwarded},
                                  {"skipped", skipped_}};
  const std::string owner = to_hex(request.owner);
  if (!request.owner.is_zero()) {
    line += request.is_forwarded ? " (forwarded to " : " (longest for ";
    line += short_name(request.owner) + ")";
    fields.push_back({"owner", std::string_view(owner)});
  }
  if (request.error) {
    line += "; it failed with " + std::string(coterie::name(*request.error));
    fields.push_back({"error", coterie::name(*request.error)});
  }
  if (skipped_ > 0) line += "; slow requests not logged before it: " + std::to_string(skipped_);
  log_.write_fields(LogLevel::warn, "slow", line, fields);
}

void SlowLog::report(Report& out) const {
  out.slow_requests = last_;
  out.slow_total = total_;
}

}  // namespace coterie::activity
