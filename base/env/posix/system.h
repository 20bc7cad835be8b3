#pragma once

#include <cstdint>
#include <string>

#include "base/env/clock.h"

namespace coterie {

/// The machine's clocks (CLOCK_MONOTONIC, CLOCK_REALTIME). Any thread may call the methods.
class SystemClock final : public Clock {
 public:
  [[nodiscard]] Instant now() const override;
  [[nodiscard]] WallTime wall_now() const override;
};

/// Returns 64 unpredictable bits from the kernel, for ids, actors and seeds. Can block only while
/// the machine is booting.
[[nodiscard]] std::uint64_t random_bits();

/// Returns the kernel's boot id, which changes with every reboot. Empty if it is unavailable.
[[nodiscard]] std::string boot_id();

/// Sets the thread name shown by tools such as `top -H` and perf. Only the first 15 bytes are used.
void name_thread(const std::string& name);
/// Lowers the priority of this thread by `by`, as nice(2) does. If there are too few cores for all
/// threads, those with a higher priority run first.
void make_thread_nicer(int by);

/// Returns the number of cores that this process may run on, at least 1.
[[nodiscard]] unsigned usable_cores();
/// Returns the resident set size of this process, or 0 if it is unknown.
[[nodiscard]] std::uint64_t resident_bytes();

/// Returns a number that grows whenever this thread waits because a page of a file is not in
/// memory. It counts major page faults and blocks read from a disk.
[[nodiscard]] std::uint64_t pages_waited_for();

/// Blocks SIGPIPE on this thread for the lifetime of the object, so that writing to a closed pipe
/// or socket just returns an error. Destroy the object on the thread that created it. Nested
/// instances cost nothing, so code that calls UvLoop::turn() repeatedly can save work by holding
/// one instance across all calls.
class NoBrokenPipes {
 public:
  NoBrokenPipes();
  NoBrokenPipes(const NoBrokenPipes&) = delete;
  NoBrokenPipes& operator=(const NoBrokenPipes&) = delete;
  ~NoBrokenPipes();

 private:
  bool was_blocked_ = false;
  bool was_pending_ = false;
};

}  // namespace coterie
