#include "node/coordinator/writes/request_memory.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/check.h"

namespace coterie::coordinator {

namespace {

constexpr std::size_t least_entries = 64;
// The maximum number of remembered requests. It ensures that a request's index fits into a 32-bit
// hash table slot.
constexpr std::size_t most_entries = std::size_t{1} << 30;

/// Hashes the id with the MurmurHash3 finalizer. Clients choose the ids, so the raw values may be
/// poorly distributed.
std::size_t mixed(RequestId id) {
  std::uint64_t hash = std::hash<RequestId>{}(id);
  hash = (hash ^ hash >> 33) * 0xff51afd7ed558ccdULL;
  hash = (hash ^ hash >> 33) * 0xc4ceb9fe1a85ec53ULL;
  return hash ^ hash >> 33;
}

}  // namespace

RequestMemory::RequestMemory(std::size_t most)
    : most_(std::clamp<std::size_t>(most, 1, most_entries)) {}

std::size_t RequestMemory::home(RequestId id) const {
  return mixed(id) & (index_.size() - 1);
}

std::size_t RequestMemory::next(std::size_t bucket) const {
  return (bucket + 1) & (index_.size() - 1);
}

/// Returns a fingerprint of a request id: the top bits of its hash. The hash table stores it in the
/// id's slot, so that a lookup can skip most other ids without loading their entries.
std::uint32_t RequestMemory::mark(std::size_t hash) const {
  return static_cast<std::uint32_t>(hash >> 32) >> place_bits_ << place_bits_;
}

std::size_t RequestMemory::entry_of(std::uint32_t slot) const {
  return (slot & ((std::uint32_t{1} << place_bits_) - 1)) - 1;
}

bool RequestMemory::find_place(RequestId id, Place& place) const {
  const std::size_t hash = mixed(id);
  const std::uint32_t wanted = mark(hash) >> place_bits_;
  for (std::size_t at = hash & (index_.size() - 1);; at = next(at)) {
    const auto& slots = index_[at].slots;
    for (std::size_t i = 0; i < slots.size(); ++i) {
      if (slots[i] == 0) return false;
      if (slots[i] >> place_bits_ != wanted) continue;
      const std::size_t entry = entry_of(slots[i]);
      if (ring_[entry].id != id) continue;
      place = {.bucket = at, .slot = i, .entry = entry};
      return true;
    }
  }
}

RequestMemory::Entry* RequestMemory::find(RequestId id, Instant now) {
  while (count_ > 0 && ring_[first_].until <= now) drop_oldest();
  Place place;
  return count_ > 0 && find_place(id, place) ? &ring_[place.entry] : nullptr;
}

std::uint64_t RequestMemory::add(const Entry& entry) {
  if (count_ == most_) drop_oldest();
  if (count_ == ring_.size()) grow();
  const std::size_t last = (first_ + count_) % ring_.size();
  ring_[last] = entry;
  insert(entry.id, last);
  return first_serial_ + count_++;
}

std::uint64_t RequestMemory::serial_of(const Entry& entry) const {
  const auto index = static_cast<std::size_t>(&entry - ring_.data());
  return first_serial_ + (index + ring_.size() - first_) % ring_.size();
}

RequestMemory::Entry* RequestMemory::with_serial(std::uint64_t serial) {
  if (serial < first_serial_ || serial - first_serial_ >= count_) return nullptr;
  return &ring_[(first_ + serial - first_serial_) % ring_.size()];
}

void RequestMemory::insert(RequestId id, std::size_t entry) {
  for (std::size_t at = home(id);; at = next(at)) {
    auto& slots = index_[at].slots;
    const auto free = std::ranges::find(slots, 0U);
    if (free == slots.end()) continue;
    *free = mark(mixed(id)) | static_cast<std::uint32_t>(entry + 1);
    return;
  }
}

/// Frees a slot of the hash table. Returns true if its hash bucket was full before.
bool RequestMemory::take(const Place& place) {
  auto& slots = index_[place.bucket].slots;
  const bool was_full = slots.back() != 0;
  const auto free = std::find(slots.begin() + place.slot, slots.end(), 0U);
  auto& last = *(free - 1);
  slots[place.slot] = last;
  last = 0;
  return was_full;
}

/// Removes a request id from the hash table. If its hash bucket was full, another id may have
/// overflowed into a later bucket. That id is moved back into the freed slot.
void RequestMemory::remove(const Place& place) {
  if (!take(place)) return;
  const std::size_t mask = index_.size() - 1;
  std::size_t hole = place.bucket;
  for (std::size_t at = next(hole);; at = next(at)) {
    const auto slots = index_[at].slots;
    const auto belongs_before = [&](std::uint32_t slot) {
      return slot != 0 && ((at - home(ring_[entry_of(slot)].id)) & mask) >= ((at - hole) & mask);
    };
    const auto found = std::ranges::find_if(slots, belongs_before);
    if (found == slots.end()) {
      if (slots.back() == 0) return;
      continue;
    }
    index_[hole].slots.back() = *found;
    const auto slot = static_cast<std::size_t>(found - slots.begin());
    if (!take({.bucket = at, .slot = slot})) return;
    hole = at;
  }
}

void RequestMemory::drop_oldest() {
  Place place;
  check(find_place(ring_[first_].id, place), "what is remembered can be found");
  dropped_until_ = ring_[first_].until;
  first_ = (first_ + 1) % ring_.size();
  ++first_serial_;
  --count_;
  remove(place);
  // The oldest entry will be removed next, so prefetch its part of the hash table.
  __builtin_prefetch(&index_[home(ring_[first_].id)]);
}

void RequestMemory::grow() {
  std::vector<Entry> larger(std::min(most_, std::max(least_entries, 2 * ring_.size())));
  for (std::size_t i = 0; i < count_; ++i) larger[i] = ring_[(first_ + i) % ring_.size()];
  ring_ = std::move(larger);
  first_ = 0;
  place_bits_ = static_cast<unsigned>(std::bit_width(ring_.size()));
  const std::size_t half_full = 2 * ring_.size() / Bucket().slots.size();
  index_.assign(std::bit_ceil(half_full), {});
  for (std::size_t i = 0; i < count_; ++i) insert(ring_[i].id, i);
}

}  // namespace coterie::coordinator
