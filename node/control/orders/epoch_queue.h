#pragma once

#include <deque>
#include <functional>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "node/control/epochs/epoch_decisions.h"
#include "node/control/members/membership.h"
#include "ring/epoch.h"

namespace coterie {

/// Queues operators' orders, because a node can propose only one epoch at a time.
class EpochQueue {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    const Membership& members;
    EpochDecisions& decisions;
  };
  using Decided = std::move_only_function<void(Result<void>)>;
  /// Applies an operator's order to the contents of the next epoch, or returns why that is
  /// impossible.
  using MakeEntry = std::function<Result<void>(EpochContents&)>;

  explicit EpochQueue(Seams seams) : seams_(seams) {}

  /// Calls `then` once this node has no epoch proposal in progress, or after
  /// limits::epoch_decision_most at the latest.
  void when_free(std::move_only_function<void()> then);
  /// Proposes the epoch that `make` builds. If a competing epoch is decided first, such as the next
  /// stage of a change, `make` is called again to build on that epoch.
  void propose(MakeEntry make, Decided done);

 private:
  void serve();

  struct Waiting {
    Instant until;
    std::move_only_function<void()> then;
  };
  Seams seams_;
  std::deque<Waiting> waiting_;
  Alarm alarm_{seams_.timers, [this] { serve(); }};
};

}  // namespace coterie
