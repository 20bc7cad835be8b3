#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"

namespace coterie::redis {

/// Numbers the changes of all connections of a shard, which registers know as one client. A
/// register stores the outcome of a change until that change and all earlier ones are answered.
/// Partition keys are divided into groups that count for themselves, so that one slow change does
/// not make all registers keep their outcomes.
class ChangeNumbers {
 public:
  /// Returns nullopt if the change must wait. Otherwise later changes could fill the register with
  /// outcomes, and leave no room for the next try of the oldest one.
  [[nodiscard]] std::optional<std::uint64_t> take(BytesView partition_key) {
    const std::size_t index = hash64(partition_key) % group_count;
    Group& group = groups_[index];
    if (!group.open.empty() && group.next - group.open.front() / group_count >= window) {
      return std::nullopt;
    }
    return group.open.emplace_back(group.next++ * group_count + index);
  }
  /// Returns wire::Apply::answered_through for a change that has not been finished.
  [[nodiscard]] std::uint64_t answered_through(std::uint64_t number) const {
    return groups_[number % group_count].open.front() - 1;
  }
  void finish(std::uint64_t number) { std::erase(groups_[number % group_count].open, number); }

 private:
  static constexpr std::size_t group_count = 1024;
  static constexpr std::size_t window = limits::register_outcomes / 2;

  struct Group {
    std::uint64_t next = 1;
    std::vector<std::uint64_t> open;  // ascending
  };
  std::vector<Group> groups_{group_count};
};

}  // namespace coterie::redis
