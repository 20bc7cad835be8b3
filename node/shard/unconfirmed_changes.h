#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "base/bytes.h"
#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/ids.h"

namespace coterie {

/// The changes of registers that no owner in another site has confirmed yet. A site with most of
/// the copies decides them alone, and they leave no hints. Used by one thread.
class UnconfirmedChanges {
 public:
  /// Is told of each change that stays unconfirmed for limits::change_confirmed_within.
  using Missed = std::function<void(PartitionId, Instant sent)>;

  UnconfirmedChanges(const Clock& clock, Timers& timers, Missed missed);

  void add(std::uint64_t operation, PartitionId partition, BytesView key);
  /// Also confirms the earlier proposals for the same key. Each of them has lost, or is part of
  /// this one.
  void confirm(std::uint64_t operation);
  [[nodiscard]] bool is_empty() const { return changes_.empty(); }
  /// Returns the time at which the oldest change was sent, or Instant::max().
  [[nodiscard]] Instant oldest() const;

 private:
  /// Maps the hash of a key to its operations, oldest first: a multimap keeps equal keys in the
  /// order of insertion. confirm() relies on this to find the earlier proposals.
  using ByKey = std::multimap<std::uint64_t, std::uint64_t>;
  struct Change {
    PartitionId partition;
    Instant sent;
    ByKey::iterator place;
  };

  void give_up_old();

  const Clock& clock_;
  Missed missed_;
  Alarm alarm_;
  std::map<std::uint64_t, Change> changes_;
  ByKey by_key_;
};

}  // namespace coterie
