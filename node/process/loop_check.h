#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <ctime>
#include <string>

#include "base/env/mailbox.h"
#include "base/instant.h"

namespace coterie {

enum class LoopState : std::uint8_t {
  answers,
  busy,     ///< it does not answer, but its thread computes, gets pages, or waits for a core
  blocked,  ///< it does not answer, and its thread sleeps in the kernel
};

/// What the kernel says about a thread.
struct ThreadUse {
  Duration cpu_time{};
  std::uint64_t major_faults = 0;  ///< how often it has got a page from a disk
  bool is_runnable = false;

  /// `stat` is the content of /proc/self/task/ID/stat.
  [[nodiscard]] static ThreadUse parse(const std::string& stat, Duration cpu_time);
  /// Returns the state of a loop that has not answered since `before`, about a second ago.
  [[nodiscard]] LoopState state_since(const ThreadUse& before) const;
};

/// Finds out from another thread what an event loop is doing. It must outlive the loop's thread.
class LoopCheck {
 public:
  /// Call this on the loop's thread, before the loop runs.
  void attach();
  /// Says what the loop has done since the last call. One thread calls this, about once a second.
  [[nodiscard]] LoopState poll(Mailbox& loop);

 private:
  [[nodiscard]] ThreadUse measure() const;

  clockid_t cpu_clock_{};
  std::atomic<pid_t> thread_ = 0;  // 0 before attach()
  std::atomic<bool> is_asked_ = false;
  ThreadUse use_;  // at the last check
};

}  // namespace coterie
