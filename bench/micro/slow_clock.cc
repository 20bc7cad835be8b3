// Slows the clocks of a node. bench/instructions loads this code into each node with LD_PRELOAD.
// Under callgrind, requests take so long that timers fire during them. This adds instructions, and
// it adds more of them on a slow machine.
// The variable SLOW_CLOCK_FILE names a file that all nodes map. It holds the struct `Slowing`.

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <climits>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr std::int64_t second_ns = 1'000'000'000;
/// The library sets the monotonic clock ahead by one day. A std::future passes its deadline to the
/// kernel unchanged, and a deadline from a slow clock could already be past. With this lead, a
/// future waits for its result and does not time out.
constexpr std::int64_t lead_ns = 86'400 * second_ns;

struct Slowing {
  std::int64_t factor;  ///< the number of real seconds in one slow second
  /// The real time at which each clock becomes slow. Both are INT64_MAX until bench/instructions
  /// sets them to a time in the future.
  std::atomic<std::int64_t> monotonic_ns;
  std::atomic<std::int64_t> wall_ns;
};

const Slowing& slowing() {
  static const auto* const shared = [] {
    const char* path = std::getenv("SLOW_CLOCK_FILE");
    const int file = path == nullptr ? -1 : ::open(path, O_RDONLY | O_CLOEXEC);
    void* mapped = ::mmap(nullptr, sizeof(Slowing), PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) std::abort();
    ::close(file);
    return static_cast<const Slowing*>(mapped);
  }();
  return *shared;
}

template <class Function>
Function* next_function(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

std::int64_t ns_of(const timespec& time) {
  return time.tv_sec * second_ns + time.tv_nsec;
}

timespec timespec_of(std::int64_t ns) {
  return {.tv_sec = ns / second_ns, .tv_nsec = ns % second_ns};
}

int real_timeout_ms(int timeout_ms) {
  if (timeout_ms <= 0 || slowing().monotonic_ns == INT64_MAX) return timeout_ms;
  return static_cast<int>(std::min<std::int64_t>(timeout_ms * slowing().factor, INT_MAX));
}

}  // namespace

extern "C" int clock_gettime(clockid_t id, timespec* time) noexcept {
  static auto* const next = next_function<int(clockid_t, timespec*)>("clock_gettime");
  const int outcome = next(id, time);
  const bool is_wall = id == CLOCK_REALTIME;
  if (outcome != 0 || !(is_wall || id == CLOCK_MONOTONIC || id == CLOCK_MONOTONIC_COARSE)) {
    return outcome;
  }
  const std::int64_t since = is_wall ? slowing().wall_ns : slowing().monotonic_ns;
  std::int64_t now = ns_of(*time);
  if (now > since) now = since + (now - since) / slowing().factor;
  *time = timespec_of(is_wall ? now : now + lead_ns);
  return 0;
}

extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t id, const timespec* until) {
  static auto* const next =
      next_function<int(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*)>(
          "pthread_cond_clockwait");
  if (id != CLOCK_MONOTONIC) return next(condition, mutex, id, until);
  const std::int64_t since = slowing().monotonic_ns;
  std::int64_t end = ns_of(*until) - lead_ns;
  if (end > since) end = since + std::min(end - since, lead_ns) * slowing().factor;
  const timespec real = timespec_of(std::max<std::int64_t>(end, 0));
  return next(condition, mutex, id, &real);
}

extern "C" int epoll_pwait(int epoll, epoll_event* events, int most, int timeout_ms,
                           const sigset_t* mask) {
  static auto* const next =
      next_function<int(int, epoll_event*, int, int, const sigset_t*)>("epoll_pwait");
  return next(epoll, events, most, real_timeout_ms(timeout_ms), mask);
}

extern "C" int epoll_wait(int epoll, epoll_event* events, int most, int timeout_ms) {
  return epoll_pwait(epoll, events, most, timeout_ms, nullptr);
}
