#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <ctime>

#include "base/env/mailbox.h"
#include "base/instant.h"

namespace coterie {

enum class LoopState : std::uint8_t {
  answers,
  busy,     ///< it does not answer, but its thread computes or waits for a core
  blocked,  ///< it does not answer, and its thread sleeps in the kernel
};

/// Finds out from another thread what an event loop is doing. It must outlive the loop's thread.
class LoopCheck {
 public:
  /// Call this on the loop's thread, before the loop runs.
  void attach();
  /// Says what the loop has done since the last call. One thread calls this, about once a second.
  [[nodiscard]] LoopState poll(Mailbox& loop);

 private:
  [[nodiscard]] Duration cpu_time() const;
  [[nodiscard]] bool is_runnable() const;

  clockid_t cpu_clock_{};
  std::atomic<pid_t> thread_ = 0;  // 0 before attach()
  std::atomic<bool> is_asked_ = false;
  Duration cpu_time_{};  // at the last check
};

}  // namespace coterie
