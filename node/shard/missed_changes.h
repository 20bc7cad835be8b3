#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <unordered_map>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/ids.h"

namespace coterie {

/// Finds the owners that have missed the change of a register. A round ends with the votes of a
/// majority and leaves no hints, so nothing else notices a missing vote. Used by one thread.
class MissedChanges {
 public:
  /// A proposal counts as missed if it has no answer after this time.
  static constexpr Duration answer_within = std::chrono::seconds(5);
  /// If this many proposals have no answer, all of them count as missed at once.
  static constexpr std::size_t unanswered_most = 32768;

  struct Copy {
    PartitionId partition;
    NodeId owner;

    auto operator<=>(const Copy&) const = default;
  };
  /// Handles a copy that has missed a proposal. If it returns false, it is called again later.
  using Report = std::function<bool(const Copy&)>;

  MissedChanges(const Clock& clock, Timers& timers, Report report);

  /// `tag` is the request id of the proposal and of its answer.
  void on_sent(std::uint64_t tag, const Copy& copy);
  void on_not_sent(const Copy& copy);
  void on_answer(std::uint64_t tag) {
    if (!proposals_.empty()) proposals_.erase(tag);
  }
  /// Forgets the changes that `owner` has missed so far. They are not reported.
  void forget(NodeId owner);

 private:
  struct Proposal {
    Copy copy;
    Instant due;
  };

  /// Returns the time at which a proposal from now is due, and sets the alarm for it.
  [[nodiscard]] Instant arm();
  /// Counts the proposals that are due at `until` as missed.
  void give_up(Instant until);
  void on_alarm();

  const Clock& clock_;
  Report report_;
  Alarm alarm_;
  std::unordered_map<std::uint64_t, Proposal> proposals_;
  // The copies that have missed a proposal. None is reported before the time that it maps to.
  std::map<Copy, Instant> unreported_;
};

}  // namespace coterie
