#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>

#include "storage/runs/key_filter.h"
#include "storage/runs/run_limits.h"

namespace coterie::runs {

/// A hash table in memory that maps the keys of one file to their places in it. With it, a get
/// touches one page instead of walking the file's tree. It may lack any key, and it may name a
/// wrong place, so the reader must check what it finds there. Any thread may call its methods.
class KeyIndex {
 public:
  /// Makes an empty index for `entries` keys, whose places are between 1 and `last_place`. The
  /// index never takes a key if the file is tiny or huge, or if `memory` is null or has no room.
  /// Only one thread at a time may make the indexes of a table.
  KeyIndex(std::uint64_t entries, std::uint64_t last_place, MemoryShare memory);
  ~KeyIndex();
  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;

  [[nodiscard]] bool is_in_use() const { return size_ != 0; }
  [[nodiscard]] std::uint64_t bytes() const { return is_in_use() ? bytes_for(size_) : 0; }
  /// Starts to load the slots for this hash into the CPU's cache.
  void prefetch(std::uint64_t hash) const { __builtin_prefetch(slots_.get() + first_slot(hash)); }
  /// Calls `is_there` with each place that may have the key, until it returns true.
  template <class IsThere>
  [[nodiscard]] bool find(std::uint64_t hash, const IsThere& is_there) const {
    if (!is_in_use()) return false;
    for (std::size_t at = first_slot(hash), end = at + limits::index_probes; at < end; ++at) {
      const std::uint32_t slot = slot_at(at).load(std::memory_order_relaxed);
      if (slot == 0) return false;
      if (tag_of(slot) == tag_of(hash) && is_there(slot >> tag_bits_)) return true;
    }
    return false;
  }
  /// Does nothing if all slots for this hash are taken.
  void add(std::uint64_t hash, std::uint64_t place) const;

 private:
  struct Free {
    void operator()(std::uint32_t* slots) const { std::free(slots); }
  };

  [[nodiscard]] std::size_t first_slot(std::uint64_t hash) const {
    return (hash >> 32) * size_ >> 32;
  }
  [[nodiscard]] std::atomic_ref<std::uint32_t> slot_at(std::size_t at) const {
    return std::atomic_ref(slots_.get()[at]);
  }
  [[nodiscard]] std::uint32_t tag_of(std::uint64_t bits) const {
    return static_cast<std::uint32_t>(bits) & ((1U << tag_bits_) - 1);
  }
  [[nodiscard]] static std::uint64_t bytes_for(std::uint64_t size) {
    return (size + limits::index_probes) * sizeof(std::uint32_t);
  }

  // A slot has a place in its high bits, and the low bits of the key's hash below. 0 is free.
  std::unique_ptr<std::uint32_t, Free> slots_;
  std::uint32_t size_ = 0;  // the slots at which a search can begin; further ones follow
  unsigned tag_bits_ = 0;
  const MemoryShare memory_;
};

}  // namespace coterie::runs
