#include "base/spare_buffers.h"

#include <cstddef>
#include <memory>
#include <utility>

#include "base/limits.h"

namespace coterie {

namespace {

/// A stack of buffers. It has no destructor, so a thread uses it without a check for its first use.
struct Pool {
  Bytes* buffers = nullptr;
  std::size_t count = 0;
  std::size_t capacity = 0;  // 0 before the first buffer is kept, and after the thread's end
};

constinit thread_local Pool pool;

/// Owns the memory of the thread's pool. Objects that are destroyed later may still give back
/// buffers, which must then not go into the pool.
struct PoolMemory {
  PoolMemory() { pool = {.buffers = allocator.allocate(capacity), .capacity = capacity}; }
  PoolMemory(const PoolMemory&) = delete;
  PoolMemory& operator=(const PoolMemory&) = delete;
  ~PoolMemory() {
    std::destroy_n(pool.buffers, pool.count);
    allocator.deallocate(pool.buffers, capacity);
    pool.count = pool.capacity = 0;
  }

  static constexpr std::size_t capacity = keeps_spare_buffers ? limits::spare_buffers : 0;
  std::allocator<Bytes> allocator;
};

bool has_room_for(const Bytes& buffer) {
  // A large buffer would waste memory.
  return buffer.capacity() <= limits::spare_buffer_bytes && pool.count < pool.capacity;
}

inline void keep(Bytes&& buffer) {
  std::construct_at(pool.buffers + pool.count++, std::move(buffer))->clear();
}

/// Handles a buffer for which the pool has no room, perhaps because the thread has no pool yet.
[[gnu::noinline]] void keep_in_new_pool_or_free(Bytes&& buffer) {
  if (pool.buffers == nullptr) {
    thread_local const PoolMemory memory;
  }
  if (has_room_for(buffer)) return keep(std::move(buffer));
  Bytes().swap(buffer);
}

}  // namespace

Bytes spare_buffer() {
  if (pool.count == 0) return {};
  // The string that stays behind owns no memory, so it needs no destructor.
  return std::move(pool.buffers[--pool.count]);
}

void give_back(Bytes&& buffer) {
  // A buffer without allocated memory is not worth keeping.
  if (buffer.capacity() <= Bytes().capacity()) return buffer.clear();
  if (!has_room_for(buffer)) return keep_in_new_pool_or_free(std::move(buffer));
  keep(std::move(buffer));
}

}  // namespace coterie
