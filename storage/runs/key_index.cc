#include "storage/runs/key_index.h"

#include <bit>
#include <utility>

namespace coterie::runs {

KeyIndex::KeyIndex(std::uint64_t entries, std::uint64_t last_place, MemoryShare memory)
    : memory_(std::move(memory)) {
  // With fewer bits of the hash, a search would often read the page of another key.
  constexpr std::uint64_t place_most = UINT32_MAX >> limits::index_hash_bits_least;
  if (entries < limits::indexed_entries_least || entries > last_place || last_place > place_most) {
    return;
  }
  const std::uint64_t size = entries + entries / 3;
  if (memory_ == nullptr || bytes_for(size) > *memory_) return;
  // Unlike a vector, calloc() does not write to fresh memory, so a start does not wait for that.
  slots_.reset(static_cast<std::uint32_t*>(std::calloc(bytes_for(size), 1)));
  if (slots_ == nullptr) return;
  size_ = static_cast<std::uint32_t>(size);
  tag_bits_ = static_cast<unsigned>(std::countl_zero(static_cast<std::uint32_t>(last_place)));
  *memory_ -= bytes_for(size_);
}

KeyIndex::~KeyIndex() {
  if (is_in_use()) *memory_ += bytes_for(size_);
}

void KeyIndex::add(std::uint64_t hash, std::uint64_t place) const {
  if (!is_in_use()) return;
  const auto added = static_cast<std::uint32_t>(place << tag_bits_) | tag_of(hash);
  for (std::size_t at = first_slot(hash), end = at + limits::index_probes; at < end; ++at) {
    const std::uint32_t slot = slot_at(at).load(std::memory_order_relaxed);
    // If two threads take the same slot, one key is lost. Its next reader adds it again.
    if (slot == 0) slot_at(at).store(added, std::memory_order_relaxed);
    if (slot == 0 || slot == added) return;
  }
}

}  // namespace coterie::runs
