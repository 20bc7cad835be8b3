#pragma once

namespace coterie {

/// Gives freed memory back to the operating system. Otherwise the allocator would keep some of it
/// for later use. This works with jemalloc and with glibc's allocator. May be called from any
/// thread. Takes milliseconds.
void give_back_idle_memory();

}  // namespace coterie
