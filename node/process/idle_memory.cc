#include "node/process/idle_memory.h"

#include <malloc.h>

#include <cstddef>

// Provided by jemalloc. The function's address is null if the program is not linked with jemalloc.
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old_value, std::size_t* old_bytes,
                                     void* new_value, std::size_t new_bytes);

namespace coterie {

void give_back_idle_memory() {
  if (mallctl != nullptr) {
    // Tell jemalloc to release its unused pages. The index 4096 stands for all arenas.
    mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);
  } else {
    ::malloc_trim(0);
  }
}

}  // namespace coterie
