#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/instant.h"

namespace coterie::eviction {

/// Slows the writes to one bucket down to the speed of eviction. A write may begin while those
/// that run, or have ended in this step, leave room. Other writes wait in the order of their
/// arrival. The service's limit for requests in progress bounds their number.
class Pacer {
 public:
  using Resume = std::move_only_function<void()>;

  /// Returns false if the write must wait. The caller must then call delay().
  [[nodiscard]] bool begin(std::size_t bytes) {
    if (!held_.empty() || !has_room()) return false;
    running_bytes_ += bytes;
    return true;
  }
  /// Keeps a write until there is room, or until the time `until`.
  void delay(std::size_t bytes, Instant until, Resume resume) {
    held_.push_back({.bytes = bytes, .until = until, .resume = std::move(resume)});
  }
  void end(std::size_t bytes) {
    running_bytes_ -= bytes;
    ended_bytes_ += bytes;
  }

  /// Begins a step. Returns the writes that may begin now; the caller must resume them.
  [[nodiscard]] std::vector<Resume> step(std::uint64_t room_bytes, Instant now) {
    // A write may exceed the room. The next steps then pay for it.
    ended_bytes_ -= std::min(ended_bytes_, std::exchange(room_bytes_, room_bytes));
    std::vector<Resume> due;
    for (Held& write : std::exchange(held_, {})) {
      if (has_room() || write.until <= now) {
        running_bytes_ += write.bytes;
        due.push_back(std::move(write.resume));
      } else {
        held_.push_back(std::move(write));
      }
    }
    return due;
  }
  [[nodiscard]] std::uint64_t waiting_bytes() const {
    std::uint64_t bytes = 0;
    for (const Held& write : held_) bytes += write.bytes;
    return bytes;
  }
  [[nodiscard]] bool is_idle() const { return held_.empty() && running_bytes_ == 0; }

 private:
  struct Held {
    std::size_t bytes = 0;
    Instant until;
    Resume resume;
  };

  [[nodiscard]] bool has_room() const { return running_bytes_ + ended_bytes_ < room_bytes_; }

  std::vector<Held> held_;
  std::uint64_t room_bytes_ = 0;
  std::uint64_t running_bytes_ = 0;
  std::uint64_t ended_bytes_ = 0;
};

}  // namespace coterie::eviction
