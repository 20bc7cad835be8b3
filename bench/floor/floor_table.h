#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coterie::bench {

/// A hash table with linear probing. A key and its value share one allocation, so a read has fewer
/// cache misses than in std::unordered_map.
class FloorTable {
 public:
  /// The result is valid until the next put().
  [[nodiscard]] std::optional<std::string_view> get(std::string_view key) const {
    const Slot& slot = slots_[index_of(key, hash_of(key))];
    if (slot.hash == 0) return std::nullopt;
    return std::string_view(slot.bytes).substr(key.size());
  }

  void put(std::string_view key, std::string_view value) {
    const std::size_t hash = hash_of(key);
    Slot& slot = slots_[index_of(key, hash)];
    if (slot.hash == 0) ++used_;
    slot.hash = hash;
    slot.key_bytes = key.size();
    slot.bytes.reserve(key.size() + value.size());
    slot.bytes.assign(key).append(value);
    if (2 * used_ > slots_.size()) grow();
  }

 private:
  struct Slot {
    std::size_t hash = 0;  // 0 if the slot is free
    std::size_t key_bytes = 0;
    std::string bytes = {};  // the key, then the value

    [[nodiscard]] std::string_view key() const { return {bytes.data(), key_bytes}; }
  };

  static std::size_t hash_of(std::string_view key) {
    const std::size_t hash = std::hash<std::string_view>()(key);
    return hash == 0 ? 1 : hash;
  }

  /// Returns the slot that has the key, or else the free slot in which it belongs.
  [[nodiscard]] std::size_t index_of(std::string_view key, std::size_t hash) const {
    const std::size_t mask = slots_.size() - 1;
    for (std::size_t i = hash & mask;; i = (i + 1) & mask) {
      const Slot& slot = slots_[i];
      if (slot.hash == 0 || (slot.hash == hash && slot.key() == key)) return i;
    }
  }

  void grow() {
    for (Slot& slot : std::exchange(slots_, std::vector<Slot>(2 * slots_.size()))) {
      if (slot.hash == 0) continue;
      const std::size_t index = index_of(slot.key(), slot.hash);
      slots_[index] = std::move(slot);
    }
  }

  std::vector<Slot> slots_ = std::vector<Slot>(16);  // the size is a power of two
  std::size_t used_ = 0;
};

}  // namespace coterie::bench
