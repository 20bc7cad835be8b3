#pragma once

#include <cstddef>

namespace coterie::sim {

/// Returns how many bytes this program holds on the heap, as the allocator rounds them. This file
/// replaces operator new and delete to count them. The program must have only one thread.
[[nodiscard]] std::size_t heap_bytes();

}  // namespace coterie::sim
