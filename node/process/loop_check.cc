#include "node/process/loop_check.h"

#include <pthread.h>
#include <unistd.h>

#include <chrono>
#include <fstream>
#include <string>
#include <utility>

namespace coterie {

void LoopCheck::attach() {
  if (::pthread_getcpuclockid(::pthread_self(), &cpu_clock_) == 0) thread_ = ::gettid();
}

LoopState LoopCheck::poll(Mailbox& loop) {
  if (thread_ == 0) return LoopState::answers;
  const Duration before = std::exchange(cpu_time_, cpu_time());
  if (!is_asked_.exchange(true)) {
    // A full mailbox or an ended loop says nothing about the thread.
    if (!loop.post([this] { is_asked_ = false; })) is_asked_ = false;
    return LoopState::answers;
  }
  // A blocked call may wake its thread now and then, to try again.
  constexpr auto idle_cpu_time = std::chrono::milliseconds(10);
  return cpu_time_ - before > idle_cpu_time || is_runnable() ? LoopState::busy : LoopState::blocked;
}

Duration LoopCheck::cpu_time() const {
  timespec ran{};
  (void)::clock_gettime(cpu_clock_, &ran);
  return std::chrono::duration_cast<Duration>(std::chrono::seconds(ran.tv_sec) +
                                              std::chrono::nanoseconds(ran.tv_nsec));
}

/// The kernel makes this file without any lock that a file system could hold.
bool LoopCheck::is_runnable() const {
  std::ifstream file("/proc/self/task/" + std::to_string(thread_) + "/stat");
  std::string line;
  std::getline(file, line);
  return line.find(") R ") != std::string::npos;
}

}  // namespace coterie
