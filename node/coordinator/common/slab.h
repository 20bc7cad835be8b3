#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "node/coordinator/common/local_replica.h"

namespace coterie::coordinator {

/// A pool of reusable slots for operations, with O(1) lookup by id. A slot's buffers keep their
/// memory between uses, so a steady load causes no allocations. T must have a `reset()` method.
template <class T>
class Slab {
 public:
  /// A Tag matches a reply to its operation. It consists of the slot's 32-bit use count, the 22-bit
  /// slot index, and 10 bits for the caller's own use.
  static constexpr unsigned detail_bits = 10;
  static constexpr unsigned slot_bits = 22;

  /// Allocates a slot for a new operation and returns its id. Returns nullopt if `most` slots are
  /// already in use.
  [[nodiscard]] std::optional<std::uint64_t> take(std::size_t most) {
    if (used_ >= most) return std::nullopt;
    if (free_.empty()) {
      free_.push_back(static_cast<std::uint32_t>(slots_.size()));
      slots_.push_back(std::make_unique<Slot>());
    }
    const std::uint32_t index = free_.back();
    free_.pop_back();
    ++used_;
    Slot& slot = *slots_[index];
    slot.is_used = true;
    ++slot.serial;
    slot.value.reset();
    return (std::uint64_t{slot.serial} << slot_bits) | index;
  }

  /// Returns the operation with this id, or null if it has ended.
  [[nodiscard]] T* find(std::uint64_t id) {
    const std::uint64_t index = id & ((1U << slot_bits) - 1);
    if (index >= slots_.size()) return nullptr;
    Slot& slot = *slots_[index];
    return slot.is_used && slot.serial == id >> slot_bits ? &slot.value : nullptr;
  }

  void release(std::uint64_t id) {
    const auto index = static_cast<std::uint32_t>(id & ((1U << slot_bits) - 1));
    slots_[index]->is_used = false;
    free_.push_back(index);
    --used_;
  }

  /// Calls `visit(id)` for each operation. `visit` may release operations.
  template <class Visit>
  void for_each(const Visit& visit) {
    for (std::size_t index = 0; index < slots_.size(); ++index) {
      const Slot& slot = *slots_[index];
      if (slot.is_used) visit((std::uint64_t{slot.serial} << slot_bits) | index);
    }
  }

  template <class Visit>
  void look_at_each(const Visit& visit) const {
    for (const auto& slot : slots_) {
      if (slot->is_used) visit(std::as_const(slot->value));
    }
  }

  [[nodiscard]] std::size_t size() const { return used_; }

 private:
  struct Slot {
    // How often this slot has been used. This field comes first, so that it usually shares a cache
    // line with the start of `value`.
    std::uint32_t serial = 0;
    bool is_used = false;
    T value;
  };

  // Slots never move. A deque would promise that too, but its index costs three times as much.
  std::vector<std::unique_ptr<Slot>> slots_;
  std::vector<std::uint32_t> free_;
  std::size_t used_ = 0;
};

}  // namespace coterie::coordinator
