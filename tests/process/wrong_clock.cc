// This library is preloaded into a node to set its wall clock ahead: by an hour, or by the
// hours in COTERIE_HOURS_AHEAD.

#include <sys/syscall.h>
#include <unistd.h>
#include <cstdlib>
#include <ctime>

// ASan reads the monotonic clock while it starts. A call of dlsym() would then hang.
extern "C" int clock_gettime(clockid_t id, timespec* time) noexcept {
  const auto outcome = static_cast<int>(::syscall(SYS_clock_gettime, id, time));
  if (outcome != 0 || id != CLOCK_REALTIME) return outcome;
  static const char* const hours = std::getenv("COTERIE_HOURS_AHEAD");
  time->tv_sec += 3600 * (hours == nullptr ? 1 : std::strtol(hours, nullptr, 10));
  return outcome;
}
