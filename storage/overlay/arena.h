#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace coterie {

/// Size of the blocks from which an arena serves small allocations: one huge page.
inline constexpr std::size_t arena_block_bytes = std::size_t{2} << 20;

/// Keeps the memory blocks of the most recently destroyed arena for reuse, because the first write
/// to fresh memory is many times slower than later writes. Thread-safe.
class SpareBlocks {
 public:
  struct Block {
    void* memory = nullptr;
    std::size_t bytes = 0;
  };

  SpareBlocks() = default;
  ~SpareBlocks() { keep({}); }
  SpareBlocks(const SpareBlocks&) = delete;
  SpareBlocks& operator=(const SpareBlocks&) = delete;

  /// Returns a spare block of exactly this size, without clearing it. If there is none, the
  /// result's `memory` is null.
  [[nodiscard]] Block take(std::size_t bytes);
  /// Keeps `blocks` for reuse, and releases the previous spare blocks to the OS.
  void keep(std::vector<Block> blocks);
  [[nodiscard]] bool is_empty();
  /// Adds a spare block of arena_block_bytes and touches each of its memory pages. The page faults
  /// can stall while the OS frees memory, so call this on a thread that is allowed to block.
  void add_touched();

 private:
  std::mutex mutex_;
  std::vector<Block> blocks_;
};

/// An allocator that frees all its memory at once when it is destroyed. Its blocks then go to the
/// SpareBlocks passed to the constructor, if any, or else back to the OS. Blocks do not come from
/// the heap, which may hold on to memory that is allocated on one thread and freed on another.
class Arena {
 public:
  Arena() = default;
  explicit Arena(std::shared_ptr<SpareBlocks> spares) : spares_(std::move(spares)) {}
  Arena(Arena&& other) noexcept { swap(other); }
  Arena& operator=(Arena&& other) noexcept {
    swap(other);
    return *this;
  }
  ~Arena();

  /// Returns uninitialized, pointer-aligned memory.
  [[nodiscard]] void* allocate(std::size_t bytes);
  /// Keeps `bytes` for as long as the arena lives, and returns where they lie.
  [[nodiscard]] char* adopt(Bytes bytes);
  [[nodiscard]] std::size_t used_bytes() const { return used_bytes_; }

 private:
  void swap(Arena& other) noexcept;
  [[nodiscard]] void* add_block(std::size_t bytes);

  std::shared_ptr<SpareBlocks> spares_;
  std::vector<SpareBlocks::Block> blocks_;
  std::vector<std::unique_ptr<Bytes>> adopted_;
  std::byte* next_ = nullptr;  // where the next small allocation begins
  std::size_t left_ = 0;
  std::size_t used_bytes_ = 0;
};

}  // namespace coterie
