#pragma once

#include <cstdint>
#include <map>

#include "base/ids.h"

namespace coterie::client {

/// Numbers a client's changes to linearizable buckets, and tracks which ones have completed. Nodes
/// use the numbers to recognise retries, so that no change is executed twice. Once a change has
/// completed, nodes can discard its saved result.
class ChangeNumbers {
 public:
  /// `client` is a random odd number. It distinguishes the changes of this client from
  /// those of other clients.
  explicit ChangeNumbers(std::uint64_t client) : client_(client) {}

  [[nodiscard]] std::uint64_t begin() {
    open_.emplace(++last_, client_);
    return last_;
  }
  void end(std::uint64_t number) { open_.erase(number); }

  /// Returns the id of an open change, and lets resume() open it again after its end.
  ///
  /// Its answer must stay in the register until then, and so would the answers to all later
  /// changes. They could fill the register, so later changes are made under a new client id.
  [[nodiscard]] RequestId suspend(std::uint64_t number) {
    if (open_.at(number) == client_) {
      client_ += 2;
      last_of_old_ids_ = last_;
    }
    return id(number);
  }
  void resume(RequestId change) { open_.emplace(change.low, change.high); }

  [[nodiscard]] RequestId id(std::uint64_t number) const {
    return {.high = open_.at(number), .low = number};
  }
  /// Returns an N such that the changes 1 to N with the client id of this open change have ended
  /// for good.
  [[nodiscard]] std::uint64_t answered_through(std::uint64_t number) const {
    return number <= last_of_old_ids_ ? 0 : open_.upper_bound(last_of_old_ids_)->first - 1;
  }

 private:
  std::uint64_t client_;
  std::uint64_t last_ = 0;
  std::uint64_t last_of_old_ids_ = 0;
  std::map<std::uint64_t, std::uint64_t> open_;  // the client id of each open change
};

}  // namespace coterie::client
