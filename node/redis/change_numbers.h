#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"

namespace coterie::redis {

/// Numbers the register changes that a shard sends. Registers treat all connections of a shard as
/// one client. A register stores a change's answer until the client has received it and all answers
/// with lower numbers. With a single counter, one slow change would make all registers keep their
/// answers. So the partition keys are divided into groups, each with its own counter.
class ChangeNumbers {
 public:
  /// Returns the number for a new change, or nullopt if the counter of the key's group is too far
  /// ahead of the group's oldest unfinished change. Without this limit, the stored answers to newer
  /// changes could fill the register and leave no room to retry the old one.
  [[nodiscard]] std::optional<std::uint64_t> take(BytesView partition_key) {
    const std::size_t index = hash64(partition_key) % group_count;
    Group& group = groups_[index];
    if (!group.open.empty() && group.next - group.open.front() / group_count >= window) {
      return std::nullopt;
    }
    return group.open.emplace_back(group.next++ * group_count + index);
  }
  /// Returns the number up to which all changes in the group of the pending change `number` have
  /// been answered. The change carries this value, so that its register can forget those answers.
  [[nodiscard]] std::uint64_t answered_through(std::uint64_t number) const {
    return groups_[number % group_count].open.front() - 1;
  }
  void finish(std::uint64_t number) { std::erase(groups_[number % group_count].open, number); }

 private:
  static constexpr std::size_t group_count = 1024;
  static constexpr std::size_t window = limits::register_outcomes / 2;

  struct Group {
    std::uint64_t next = 1;
    std::vector<std::uint64_t> open;  // the numbers of the unfinished changes, ascending
  };
  std::vector<Group> groups_{group_count};
};

}  // namespace coterie::redis
