#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

#include "base/instant.h"
#include "node/eviction/limits.h"

namespace coterie::eviction {

/// Delays the writes to one bucket, so that they do not add data faster than eviction removes it.
/// Each call of step() allows a number of bytes, called room. A write begins if it fits into the
/// room, and otherwise waits in a queue. Unused room adds up for the first write in the queue.
/// If that write needs several steps, writes to other keys may pass it with a part of the room.
/// The service's limit for requests in progress bounds the length of the queue.
class Pacer {
 public:
  using Resume = std::move_only_function<void()>;
  struct Write {
    std::size_t bytes = 0;
    std::uint64_t key_hash = 0;  ///< of the partition key
  };

  /// Returns false if the write must wait. The caller must then call delay().
  [[nodiscard]] bool begin(const Write& write) {
    if (!may_begin(write)) return false;
    start(write.bytes);
    return true;
  }
  /// Keeps a write until there is room, or until the time `until`. See Portion for `ticket`.
  void delay(const Write& write, Instant until, std::uint64_t ticket, Resume resume) {
    held_.push_back({write, now_ + (until - now_) / 2, until, ticket, std::move(resume)});
  }
  /// Counts a write that cannot be delayed. It takes no room, but counts as running until end().
  void announce(std::size_t bytes) {
    begun_.bytes.back() += bytes;
    running_bytes_ += bytes;
  }
  void end(std::size_t bytes) {
    running_bytes_ -= bytes;
    ended_.bytes.back() += bytes;
  }

  /// Begins a step. Returns the writes that may begin now; the caller must resume them.
  [[nodiscard]] std::vector<Resume> step(std::uint64_t room_bytes, Instant now) {
    now_ = now;
    begun_.shift();
    ended_.shift();
    // The other shards do not keep room for the writes that hang, so this shard does.
    room_bytes -= std::min(room_bytes, running_bytes_ - announced_bytes());
    room_bytes_ = room_bytes + std::min(first_room_bytes(), ~room_bytes);
    step_bytes_ = room_bytes;
    passing_bytes_ = room_bytes / 100 * limits::eviction_passing_percent;
    std::vector<Resume> due;
    for (Held& write : std::exchange(held_, {})) {
      if (may_begin(write) || write.until <= now) {
        start(write.bytes);
        due.push_back(std::move(write.resume));
      } else {
        held_.push_back(std::move(write));
      }
    }
    return due;
  }
  /// Returns how many bytes all shards must keep free for the writes that wait here. A write is
  /// urgent once half of its time has passed, and then counts with its whole size. If the first
  /// write in the queue is not urgent, it counts with the room that it has collected so far.
  [[nodiscard]] std::uint64_t saved_bytes() const {
    std::uint64_t bytes = held_.empty() || is_urgent(held_.front()) ? 0 : first_room_bytes();
    for (const Held& write : held_) bytes += is_urgent(write) ? write.bytes : 0;
    return bytes;
  }
  /// Returns the size of the waiting writes, without saved_bytes().
  [[nodiscard]] std::uint64_t waiting_bytes() const {
    std::uint64_t bytes = 0;
    for (const Held& write : held_) bytes += write.bytes;
    return bytes - saved_bytes();
  }
  /// Returns the size of the writes that have begun, and that the reports may not show yet.
  [[nodiscard]] std::uint64_t coming_bytes() const { return announced_bytes() + ended_.sum(); }
  [[nodiscard]] std::uint64_t ticket() const { return held_.empty() ? 0 : held_.front().ticket; }
  [[nodiscard]] bool is_idle() const { return held_.empty() && running_bytes_ == 0; }

 private:
  struct Held : Write {
    Instant urgent_from;
    Instant until;
    std::uint64_t ticket = 0;
    Resume resume;
  };

  /// Holds a count of bytes for each of the last steps.
  template <std::size_t Steps>
  struct Recent {
    std::array<std::uint64_t, Steps> bytes = {};

    void shift() { *std::shift_left(bytes.begin(), bytes.end(), 1) = 0; }
    [[nodiscard]] std::uint64_t sum() const { return std::reduce(bytes.begin(), bytes.end()); }
  };

  [[nodiscard]] bool is_urgent(const Held& write) const { return write.urgent_from <= now_; }
  [[nodiscard]] std::uint64_t first_room_bytes() const {
    return held_.empty() ? 0 : std::min<std::uint64_t>(room_bytes_, held_.front().bytes);
  }
  /// Returns the size of the running writes for which the other shards still keep room.
  [[nodiscard]] std::uint64_t announced_bytes() const {
    return std::min(running_bytes_, begun_.sum());
  }
  [[nodiscard]] bool may_begin(const Write& write) const {
    if (write.bytes > room_bytes_) return false;
    if (held_.empty()) return true;
    return held_.front().bytes > step_bytes_ && write.bytes <= passing_bytes_ &&
           held_.size() <= limits::eviction_passed_writes &&
           std::ranges::count(held_, write.key_hash, &Held::key_hash) == 0;
  }
  void start(std::size_t bytes) {
    if (!held_.empty()) passing_bytes_ -= std::min<std::uint64_t>(passing_bytes_, bytes);
    room_bytes_ -= std::min<std::uint64_t>(room_bytes_, bytes);
    announce(bytes);
  }

  std::vector<Held> held_;
  Instant now_;  // of the last step
  std::uint64_t room_bytes_ = 0;
  std::uint64_t step_bytes_ = 0;     // the room that this step has added
  std::uint64_t passing_bytes_ = 0;  // what writes may still take in this step to pass the queue
  std::uint64_t running_bytes_ = 0;
  Recent<limits::eviction_announced_steps> begun_;
  Recent<limits::eviction_lag_steps> ended_;
};

}  // namespace coterie::eviction
