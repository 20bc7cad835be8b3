#pragma once

// A sanitizer makes a node so slow that healthy requests miss their deadlines. So the process
// tests stretch the timeouts on the path of a request, as they stretch their own.

#if defined(__has_feature)
#if __has_feature(thread_sanitizer) || __has_feature(address_sanitizer)
#define COTERIE_STRETCHES_TIMEOUTS
#endif
#endif

namespace coterie {

#ifdef COTERIE_STRETCHES_TIMEOUTS
/// Only coterie-node sets this, before it starts a thread. Unit tests keep the real timeouts.
inline unsigned timeout_stretch = 1;
#else
inline constexpr unsigned timeout_stretch = 1;
#endif

/// Use this only for a timeout that decides when to give up, and on which no safety depends.
template <class Time>
[[nodiscard]] Time stretched(Time timeout) {
  return timeout * timeout_stretch;
}

}  // namespace coterie
