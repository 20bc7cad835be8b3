#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace coterie {

/// Size of the blocks from which an arena serves small allocations: one huge page.
inline constexpr std::size_t arena_block_bytes = std::size_t{2} << 20;

/// Keeps the memory blocks of the last destroyed arena for the next one, because writing to new
/// memory is many times slower than writing to used memory. Any thread may call the methods.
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

  /// Returns a spare block of exactly this size, which still has its old content. If there is no
  /// such block, the memory of the result is null.
  [[nodiscard]] Block take(std::size_t bytes);
  /// Keeps `blocks` for reuse, and returns the earlier spare blocks to the system.
  void keep(std::vector<Block> blocks);
  [[nodiscard]] bool is_empty();
  /// Adds a block of arena_block_bytes and writes to each of its pages. Such a first write may wait
  /// until the system has freed memory, so call this on a thread that may wait.
  void add_touched();

 private:
  std::mutex mutex_;
  std::vector<Block> blocks_;
};

/// Allocates memory, and frees all of it at once when the arena is destroyed. The blocks then go to
/// the SpareBlocks that the constructor got, or to the system if it got none. Blocks do not come
/// from the heap, because the heap may keep memory that one thread has allocated and another one
/// frees.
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

  /// Returns memory that is aligned for pointers. Its content is undefined.
  [[nodiscard]] void* allocate(std::size_t bytes);
  [[nodiscard]] std::size_t used_bytes() const { return used_bytes_; }

 private:
  void swap(Arena& other) noexcept;
  [[nodiscard]] void* add_block(std::size_t bytes);

  std::shared_ptr<SpareBlocks> spares_;
  std::vector<SpareBlocks::Block> blocks_;
  std::byte* next_ = nullptr;  // where the next small allocation begins
  std::size_t left_ = 0;
  std::size_t used_bytes_ = 0;
};

}  // namespace coterie
