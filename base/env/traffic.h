#pragma once

#include <cstdint>

namespace coterie {

/// The bytes that went over TCP connections, without the headers of TCP and IP.
struct Traffic {
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
};

/// Returns the traffic of the calling thread. Each thread counts for itself, so that threads share
/// no memory for it.
[[nodiscard]] inline Traffic& thread_traffic() {
  thread_local constinit Traffic traffic;
  return traffic;
}

}  // namespace coterie
