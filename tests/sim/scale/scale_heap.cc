#include "tests/sim/scale/scale_heap.h"

#include <malloc.h>

#include <cstdlib>
#include <new>

namespace {

std::size_t held = 0;

void* take(std::size_t size) {
  void* const block = std::malloc(size == 0 ? 1 : size);
  if (block == nullptr) throw std::bad_alloc();
  held += malloc_usable_size(block);
  return block;
}

void give_back(void* block) {
  held -= malloc_usable_size(block);
  std::free(block);
}

}  // namespace

namespace coterie::sim {

std::size_t heap_bytes() {
  return held;
}

}  // namespace coterie::sim

// These count all blocks, except those with a special alignment. The array forms of `new` call
// them.
void* operator new(std::size_t size) {
  return take(size);
}

// std::stable_sort uses this form, and ASan would replace it.
void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
  return take(size);
}

void operator delete(void* block) noexcept {
  give_back(block);
}

void operator delete(void* block, std::size_t) noexcept {
  give_back(block);
}
