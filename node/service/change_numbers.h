#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/wire/write_names.h"

namespace coterie::service {

/// Gives a sequence number to each register change that a local client sends.
///
/// A register keeps its answer to a change in case of a retry. It may forget the answer once the
/// shard has received that answer and all with lower sequence numbers. If the shard had one
/// counter, one slow change would make all registers keep their answers. So the partition keys are
/// divided into groups, each with its own counter.
///
/// Thread-safe. If the shards of a node share one object, a register sees them as one client.
class ChangeNumbers {
 public:
  /// `client` must be random, because it tells these changes from those of all other clients.
  explicit ChangeNumbers(std::uint64_t client) : client_(client), write_names_(client) {}

  [[nodiscard]] std::uint64_t client() const { return client_; }
  /// The writes to eventual buckets get names instead of numbers.
  [[nodiscard]] WriteNames& write_names() { return write_names_; }
  /// Returns the sequence number for a new change of a register. Returns nullopt if an old change
  /// in the same group of keys is still unfinished and too many have started since. Their stored
  /// answers could otherwise fill the register, and leave no room to retry the old change.
  [[nodiscard]] std::optional<std::uint64_t> take(BytesView partition_key) {
    const std::size_t index = hash64(partition_key) % group_count;
    const std::scoped_lock lock(mutex_of(index));
    Group& group = groups_[index];
    if (!group.open.empty() && group.next - group.open.front() / group_count >= window) {
      return std::nullopt;
    }
    return group.open.emplace_back(group.next++ * group_count + index);
  }
  /// Returns the sequence number up to which a register may forget its stored answers, because this
  /// shard has received them all. `number` identifies the unfinished change that will carry this
  /// value to the register.
  [[nodiscard]] std::uint64_t answered_through(std::uint64_t number) const {
    const std::scoped_lock lock(mutex_of(number));
    return groups_[number % group_count].open.front() - 1;
  }
  void finish(std::uint64_t number) {
    const std::scoped_lock lock(mutex_of(number));
    std::erase(groups_[number % group_count].open, number);
  }

 private:
  static constexpr std::size_t group_count = 1024;
  static constexpr std::size_t window = limits::register_outcomes / 2;

  struct Group {
    std::uint64_t next = 1;
    std::vector<std::uint64_t> open;  // the sequence numbers of unfinished changes, ascending
  };

  [[nodiscard]] std::mutex& mutex_of(std::uint64_t number) const {
    return mutexes_[number % group_count % mutexes_.size()];
  }

  const std::uint64_t client_;
  WriteNames write_names_;
  // Each change takes a lock three times. With one lock, the shards would wait for each other.
  mutable std::array<std::mutex, 64> mutexes_;
  std::vector<Group> groups_{group_count};
};

}  // namespace coterie::service
