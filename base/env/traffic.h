#pragma once

#include <cstdint>

namespace coterie {

/// The bytes sent and received over TCP, excluding TCP and IP headers.
struct Traffic {
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
};

/// Returns the calling thread's traffic counters. They are thread-local to avoid contention.
[[nodiscard]] inline Traffic& thread_traffic() {
  thread_local constinit Traffic traffic;
  return traffic;
}

}  // namespace coterie
