#include "base/spare_buffers.h"

#include <utility>
#include <vector>

#include "base/limits.h"

namespace coterie {

namespace {

/// True once this thread's pool of spare buffers has been destroyed at thread exit. Objects that
/// are destroyed later may still give back buffers, which must then not go into the pool.
thread_local bool has_ended = false;

struct Buffers {
  std::vector<Bytes> free;
  ~Buffers() { has_ended = true; }
};

std::vector<Bytes>& of_this_thread() {
  thread_local Buffers buffers;
  return buffers.free;
}

}  // namespace

Bytes spare_buffer() {
  if (has_ended) return {};
  auto& buffers = of_this_thread();
  if (buffers.empty()) return {};
  Bytes out = std::move(buffers.back());
  buffers.pop_back();
  return out;
}

void give_back(Bytes buffer) {
  if (!keeps_spare_buffers || has_ended) return;
  auto& buffers = of_this_thread();
  // A buffer without allocated memory is not worth keeping, and a large one would waste memory.
  if (buffer.capacity() <= Bytes().capacity() || buffer.capacity() > limits::spare_buffer_bytes ||
      buffers.size() >= limits::spare_buffers) {
    return;
  }
  buffer.clear();
  buffers.push_back(std::move(buffer));
}

}  // namespace coterie
