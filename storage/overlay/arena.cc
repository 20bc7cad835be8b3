#include "storage/overlay/arena.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdint>
#include <new>
#include <utility>

namespace coterie {

namespace {

using Block = SpareBlocks::Block;

/// Small allocations share blocks of this size. An arena's first block does not use a huge page, so
/// that a small arena occupies only the memory that it uses.
constexpr std::size_t block_bytes = arena_block_bytes;
/// Larger allocations get a block of their own, so that the end of a shared block is not wasted.
/// Their sizes are rounded up to a multiple of large_step, so that the block of one value can be
/// used again for another value of similar size.
constexpr std::size_t large_bytes = block_bytes / 8;
constexpr std::size_t large_step = std::size_t{64} << 10;

std::size_t round_up(std::size_t bytes, std::size_t to) {
  return (bytes + to - 1) / to * to;
}

void unmap(const std::vector<Block>& blocks) {
  for (const auto& block : blocks) ::munmap(block.memory, block.bytes);
}

std::byte* map(std::size_t bytes) {
  void* memory = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) throw std::bad_alloc();
  return static_cast<std::byte*>(memory);
}

/// Maps a block as a huge page, if one is available. A huge page costs one page fault instead of
/// 512, and scattered reads need fewer address translations.
std::byte* map_large_page() {
  std::byte* const memory = map(2 * block_bytes);
  const auto address = reinterpret_cast<std::uintptr_t>(memory);
  std::byte* const aligned = memory + (round_up(address, block_bytes) - address);
  std::byte* const end = aligned + block_bytes;
  if (aligned != memory) ::munmap(memory, static_cast<std::size_t>(aligned - memory));
  ::munmap(end, static_cast<std::size_t>(memory + 2 * block_bytes - end));
  ::madvise(aligned, block_bytes, MADV_HUGEPAGE);
  return aligned;
}

}  // namespace

Block SpareBlocks::take(std::size_t bytes) {
  const std::scoped_lock lock(mutex_);
  const auto found = std::ranges::find(blocks_, bytes, &Block::bytes);
  if (found == blocks_.end()) return {};
  const auto block = *found;
  *found = blocks_.back();
  blocks_.pop_back();
  return block;
}

void SpareBlocks::keep(std::vector<Block> blocks) {
  {
    const std::scoped_lock lock(mutex_);
    std::swap(blocks_, blocks);
  }
  unmap(blocks);
}

bool SpareBlocks::is_empty() {
  const std::scoped_lock lock(mutex_);
  return blocks_.empty();
}

void SpareBlocks::add_touched() {
  constexpr std::size_t small_page = 4096;
  std::byte* const memory = map_large_page();
  for (std::size_t at = 0; at < block_bytes; at += small_page) {
    *static_cast<volatile std::byte*>(memory + at) = std::byte{};
  }
  const std::scoped_lock lock(mutex_);
  blocks_.push_back({.memory = memory, .bytes = block_bytes});
}

Arena::~Arena() {
  if (spares_ == nullptr) {
    unmap(blocks_);
  } else if (!blocks_.empty()) {
    spares_->keep(std::move(blocks_));
  }
}

void Arena::swap(Arena& other) noexcept {
  std::swap(spares_, other.spares_);
  std::swap(blocks_, other.blocks_);
  std::swap(adopted_, other.adopted_);
  std::swap(next_, other.next_);
  std::swap(left_, other.left_);
  std::swap(used_bytes_, other.used_bytes_);
}

void* Arena::add_block(std::size_t bytes) {
  const bool is_first = blocks_.empty();
  auto& block = blocks_.emplace_back();
  if (spares_ != nullptr) block = spares_->take(bytes);
  if (block.memory == nullptr) {
    const bool is_large_page = bytes == block_bytes && !is_first;
    block = {.memory = is_large_page ? map_large_page() : map(bytes), .bytes = bytes};
  }
  return block.memory;
}

char* Arena::adopt(Bytes bytes) {
  used_bytes_ += bytes.capacity();
  return adopted_.emplace_back(std::make_unique<Bytes>(std::move(bytes)))->data();
}

void* Arena::allocate(std::size_t bytes) {
  bytes = round_up(bytes, alignof(void*));
  used_bytes_ += bytes;
  if (bytes > large_bytes) return add_block(round_up(bytes, large_step));
  if (bytes > left_) {
    next_ = static_cast<std::byte*>(add_block(block_bytes));
    left_ = block_bytes;
  }
  left_ -= bytes;
  return std::exchange(next_, next_ + bytes);
}

}  // namespace coterie
