#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "base/env/clock.h"
#include "base/ids.h"
#include "node/common/alarm.h"

namespace coterie {

/// The changes of registers that no owner in another site has confirmed yet. A site with most of
/// the copies decides them alone, and they leave no hints. Used by one thread.
class UnconfirmedChanges {
 public:
  /// Is told of each change that stays unconfirmed for limits::change_confirmed_within.
  using Missed = std::function<void(PartitionId, Instant sent)>;

  UnconfirmedChanges(const Clock& clock, Timers& timers, Missed missed);

  void add(std::uint64_t operation, PartitionId partition);
  void confirm(std::uint64_t operation) { changes_.erase(operation); }
  [[nodiscard]] bool is_empty() const { return changes_.empty(); }
  /// Returns the time at which the oldest change was sent, or Instant::max().
  [[nodiscard]] Instant oldest() const;

 private:
  struct Change {
    PartitionId partition;
    Instant sent;
  };

  void give_up_old();

  const Clock& clock_;
  Missed missed_;
  Alarm alarm_;
  std::map<std::uint64_t, Change> changes_;
};

}  // namespace coterie
