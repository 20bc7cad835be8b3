#pragma once

#include <functional>
#include <memory>

#include "base/env/timers.h"
#include "base/error.h"
#include "base/log.h"
#include "base/random.h"
#include "node/control/epochs/proposal.h"
#include "node/control/epochs/voting.h"
#include "node/control/members/calls.h"
#include "node/control/members/membership.h"
#include "node/control/recovery/restore_check.h"
#include "ring/epoch.h"

namespace coterie {

/// Proposes epochs to the voters, one at a time. Also completes a proposal that another node has
/// left unfinished.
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

  /// Proposes `next` to the voters as the next epoch. Calls `done` once, with success if `next` was
  /// decided. Control::propose() lists the errors.
  void propose(std::shared_ptr<const Epoch> next, Decided done);
  /// Returns true while this node is proposing an epoch. A second proposal would be refused.
  [[nodiscard]] bool is_busy() const { return proposal_ != nullptr && !proposal_->is_over(); }
  /// Call this after each vote. If this node has voted to accept an epoch and no decision follows
  /// within a timeout, the node proposes that epoch itself. The original proposer may have crashed,
  /// and its unfinished proposal could otherwise take effect much later, when nobody expects it.
  void finish_later();

 private:
  void decide(std::shared_ptr<const Epoch> next, Decided done);

  Seams seams_;
  Random random_;
  // This node's latest proposal for an epoch; nullptr before the first one.
  std::shared_ptr<Proposal> proposal_;
  TimerId finish_timer_;
};

}  // namespace coterie
