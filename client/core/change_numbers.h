#pragma once

#include <cstdint>
#include <set>

#include "base/ids.h"

namespace coterie::client {

/// Numbers a client's changes to linearizable buckets, and tracks which ones have completed. Nodes
/// use the numbers to recognise retries, so that no change is executed twice. Once a change has
/// completed, nodes can discard its saved result.
class ChangeNumbers {
 public:
  /// `client` is a random number other than 0. It distinguishes the changes of this client from
  /// those of other clients.
  explicit ChangeNumbers(std::uint64_t client) : client_(client) {}

  [[nodiscard]] std::uint64_t begin() {
    open_.insert(++last_);
    return last_;
  }
  void end(std::uint64_t number) { open_.erase(number); }

  [[nodiscard]] RequestId id(std::uint64_t number) const {
    return {.high = client_, .low = number};
  }
  /// Returns the highest N such that this client's changes 1 to N have all completed.
  [[nodiscard]] std::uint64_t answered_through() const {
    return open_.empty() ? last_ : *open_.begin() - 1;
  }

 private:
  std::uint64_t client_;
  std::uint64_t last_ = 0;
  std::set<std::uint64_t> open_;
};

}  // namespace coterie::client
