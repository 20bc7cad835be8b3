#pragma once

#include <functional>
#include <memory>

#include "base/env/timers.h"
#include "base/error.h"
#include "base/log.h"
#include "base/random.h"
#include "node/control/calls.h"
#include "node/control/membership.h"
#include "node/control/proposal.h"
#include "node/control/restore_check.h"
#include "node/control/voting.h"
#include "ring/epoch.h"

namespace coterie {

/// Gets epochs decided by the voters, one at a time. If another node has stopped in the middle of a
/// proposal, this class finishes that proposal, too.
class EpochDecisions {
 public:
  struct Seams {
    Timers& timers;
    Log& log;
    Calls& calls;
    Voting& voting;
    const Membership& members;
    const RestoreCheck& restore;
    /// Called with each epoch that was decided.
    std::function<void(const std::shared_ptr<const Epoch>&)> learn;
  };
  using Decided = std::move_only_function<void(Result<void>)>;

  EpochDecisions(Seams seams, Random random) : seams_(std::move(seams)), random_(random) {}
  EpochDecisions(const EpochDecisions&) = delete;
  EpochDecisions& operator=(const EpochDecisions&) = delete;
  ~EpochDecisions() { seams_.timers.cancel(finish_timer_); }

  /// Proposes `next` to the voters as the next epoch. See Control::propose() for `done` and the
  /// errors.
  void propose(std::shared_ptr<const Epoch> next, Decided done);
  /// Returns true while a proposal of this node is under way. Another one would be refused.
  [[nodiscard]] bool is_busy() const { return proposal_ != nullptr && !proposal_->is_over(); }
  /// Call this after each vote. If this node has accepted an epoch and hears of no decision for a
  /// while, it proposes that epoch itself. The first proposer may have stopped half-way, and an
  /// unfinished proposal could be decided when nobody expects it any more.
  void finish_later();

 private:
  void decide(std::shared_ptr<const Epoch> next, Decided done);

  Seams seams_;
  Random random_;
  std::shared_ptr<Proposal> proposal_;  // the latest proposal; nullptr before the first one
  TimerId finish_timer_;
};

}  // namespace coterie
