#pragma once

#include <chrono>
#include <thread>

#include "base/instant.h"

namespace coterie::tool {

struct Repetition {
  Duration timeout;  ///< counts from the start of the first attempt
  Duration pause;    ///< between the end of one attempt and the start of the next
};

/// Calls `attempt` until it returns true, and then returns true. Returns false once an attempt has
/// failed after the timeout. So there is always at least one attempt.
template <class Attempt>
bool repeat_until(const Repetition& times, const Attempt& attempt) {
  const auto end = std::chrono::steady_clock::now() + times.timeout;
  while (!attempt()) {
    if (std::chrono::steady_clock::now() >= end) return false;
    std::this_thread::sleep_for(times.pause);
  }
  return true;
}

}  // namespace coterie::tool
