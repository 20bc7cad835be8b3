#pragma once

#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

namespace coterie {

/// A hash table from ids (base/ids.h) to small values, for lookups on the path of each request.
/// Entries cannot be removed. It uses linear probing, and is at most half full. Clients must not
/// be able to choose the ids, because the hash is weak.
template <class Key, class Value>
class IdMap {
 public:
  /// Returns Value{} if the id is absent.
  [[nodiscard]] Value get(Key id) const { return slots_[slot_of(id)].value; }
  /// Adds the id if it is absent. The result is valid until another id is added.
  Value& operator[](Key id) {
    Slot& slot = slots_[slot_of(id)];
    return slot.is_used ? slot.value : add(id);
  }

 private:
  struct Slot {
    Key id{};
    Value value{};
    bool is_used = false;
  };

  /// Returns the slot that holds the id, or else the free slot in which it belongs.
  [[nodiscard]] std::size_t slot_of(Key id) const {
    // The odd factor spreads consecutive ids, so that a search soon meets a free slot.
    std::size_t slot = (std::hash<Key>{}(id)*0x9e3779b1U) & mask_;
    while (slots_[slot].is_used && slots_[slot].id != id) slot = (slot + 1) & mask_;
    return slot;
  }
  Value& add(Key id) {
    if (2 * ++size_ > slots_.size()) {
      const std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(2 * slots_.size()));
      mask_ = slots_.size() - 1;
      for (const Slot& slot : old) {
        if (slot.is_used) slots_[slot_of(slot.id)] = slot;
      }
    }
    Slot& slot = slots_[slot_of(id)];
    slot = {.id = id, .is_used = true};
    return slot.value;
  }

  std::vector<Slot> slots_ = std::vector<Slot>(1);  // its size is a power of two
  std::size_t mask_ = 0;                            // slots_.size() - 1
  std::size_t size_ = 0;
};

}  // namespace coterie
