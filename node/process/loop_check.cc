#include "node/process/loop_check.h"

#include <pthread.h>
#include <unistd.h>

#include <chrono>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>

namespace coterie {

ThreadUse ThreadUse::parse(const std::string& stat, Duration cpu_time) {
  // The state follows the thread's name, which stands in parentheses and may have spaces.
  std::istringstream fields(stat.substr(stat.rfind(')') + 1));
  std::string field;
  fields >> field;
  ThreadUse out{.cpu_time = cpu_time, .is_runnable = field == "R"};
  constexpr int fields_before_faults = 8;
  for (int i = 0; i < fields_before_faults; ++i) fields >> field;
  fields >> out.major_faults;
  return out;
}

LoopState ThreadUse::state_since(const ThreadUse& before) const {
  // A blocked call may wake its thread now and then, to try again.
  constexpr auto idle_cpu_time = std::chrono::milliseconds(10);
  // A thread that swaps, or reads a cold file from a slow disk, uses hardly any CPU time.
  const bool has_got_pages = major_faults > before.major_faults;
  const bool is_busy = is_runnable || has_got_pages || cpu_time - before.cpu_time > idle_cpu_time;
  return is_busy ? LoopState::busy : LoopState::blocked;
}

void LoopCheck::attach() {
  if (::pthread_getcpuclockid(::pthread_self(), &cpu_clock_) == 0) thread_ = ::gettid();
}

LoopState LoopCheck::poll(Mailbox& loop) {
  if (thread_ == 0) return LoopState::answers;
  const ThreadUse before = std::exchange(use_, measure());
  if (is_asked_.exchange(true)) return use_.state_since(before);
  if (loop.post([this] { is_asked_ = false; })) return LoopState::answers;
  // Other threads may have filled the mailbox of a blocked loop since the last call.
  is_asked_ = false;
  return use_.state_since(before);
}

ThreadUse LoopCheck::measure() const {
  timespec ran{};
  (void)::clock_gettime(cpu_clock_, &ran);
  // The kernel makes this file without any lock that a file system could hold.
  std::ifstream file("/proc/self/task/" + std::to_string(thread_) + "/stat");
  std::string line;
  std::getline(file, line);
  return ThreadUse::parse(line, std::chrono::seconds(ran.tv_sec) + Duration(ran.tv_nsec));
}

}  // namespace coterie
