#include "node/eviction/recency.h"

#include <algorithm>
#include <cmath>
#include <iterator>

#include "node/eviction/limits.h"

namespace coterie::eviction {
namespace {

/// Estimates the memory for a key, with its nodes in a list and in the index.
std::size_t memory_for(BytesView key) {
  return key.size() + 152;
}

}  // namespace

Recency::List::iterator Recency::find_or_add(BytesView key, PartitionId partition) {
  if (const auto known = index_.find(key); known != index_.end()) return known->second;
  List& strangers = list_of(State::found);
  const auto entry = strangers.insert(strangers.end(), {.key = Bytes(key), .partition = partition});
  index_.emplace(entry->key, entry);
  if (sizes_.size() <= partition.value) sizes_.resize(std::size_t{partition.value} + 1);
  ++sizes_[partition.value];
  memory_bytes_ += memory_for(key);
  return entry;
}

void Recency::use(BytesView key, PartitionId partition, Instant now) {
  const auto entry = find_or_add(key, partition);
  move(entry, State::used);
  entry->number = ++uses_;
  entry->used = now;
  if (groups_.empty() || groups_.back().keys * limits::eviction_slices >= used()) {
    if (groups_.size() == limits::eviction_slices) merge_smallest_groups();
    groups_.push_back({.number = uses_, .first = now, .last = now});
  }
  groups_.back().last = now;
  ++groups_.back().keys;
}

void Recency::add_found(BytesView key, PartitionId partition) {
  (void)find_or_add(key, partition);
}

void Recency::forget(BytesView key) {
  if (const auto known = index_.find(key); known != index_.end()) erase(known->second);
}

std::optional<Recency::Victim> Recency::take(State from) {
  if (list_of(from).empty()) return std::nullopt;
  const auto entry = list_of(from).begin();
  move(entry, State::leaving);
  return Victim{.key = entry->key, .partition = entry->partition};
}

Recency::Dropped Recency::drop() {
  const auto entry = std::ranges::find_if_not(lists_, &List::empty)->begin();
  const Dropped dropped{.partition = entry->partition, .used = entry->used};
  erase(entry);
  return dropped;
}

void Recency::move(List::iterator entry, State to) {
  if (entry->state == State::used) {
    const auto group =
        std::prev(std::ranges::upper_bound(groups_, entry->number, {}, &Group::number));
    if (--group->keys == 0) groups_.erase(group);
  }
  list_of(to).splice(list_of(to).end(), list_of(entry->state), entry);
  entry->state = to;
}

void Recency::erase(List::iterator entry) {
  move(entry, State::leaving);
  --sizes_[entry->partition.value];
  memory_bytes_ -= memory_for(entry->key);
  index_.erase(entry->key);
  list_of(State::leaving).erase(entry);
}

void Recency::merge_smallest_groups() {
  std::size_t best = 0;
  const auto keys_of_pair = [this](std::size_t at) {
    return groups_[at].keys + groups_[at + 1].keys;
  };
  for (std::size_t at = 1; at + 1 < groups_.size(); ++at) {
    if (keys_of_pair(at) < keys_of_pair(best)) best = at;
  }
  groups_[best].keys = keys_of_pair(best);
  groups_[best].last = groups_[best + 1].last;
  groups_.erase(groups_.begin() + static_cast<std::ptrdiff_t>(best + 1));
}

bool Recency::is_leaving(BytesView key) const {
  const auto known = index_.find(key);
  return known != index_.end() && known->second->state == State::leaving;
}

Instant Recency::oldest_use() const {
  return used() == 0 ? Instant::max() : list_of(State::used).front().used;
}

std::size_t Recency::size_of(PartitionId partition) const {
  return partition.value < sizes_.size() ? sizes_[partition.value] : 0;
}

std::vector<Slice> Recency::slices(double key_bytes, Instant now) const {
  std::vector<Slice> out;
  for (const Group& group : groups_) {
    const double bytes = std::ceil(key_bytes * static_cast<double>(group.keys));
    const Instant first = std::max(group.first, oldest_use());
    out.push_back({.oldest_ms = age_ms(first, now),
                   .newest_ms = age_ms(std::max(first, group.last), now),
                   .bytes = static_cast<std::uint64_t>(bytes)});
  }
  return out;
}

}  // namespace coterie::eviction
