#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/address.h"
#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/log.h"
#include "base/random.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/epochs/voting.h"
#include "node/control/members/calls.h"
#include "node/control/members/membership.h"
#include "node/control/recovery/restore_check.h"
#include "ring/epoch.h"
#include "ring/paxos/proposer.h"

namespace coterie {

/// Asks the voters to decide one epoch. It sends them the messages of a paxos::Proposer, and
/// retries failed rounds with randomized backoff. It finishes when an epoch is decided, or times
/// out after limits::epoch_decision_most. Use it from one event loop only.
class Proposal : public std::enable_shared_from_this<Proposal> {
 public:
  struct Environment {
    Timers& timers;
    Calls& calls;
    Voting& voting;  ///< casts this node's own vote, if it is a voter
  };
  struct Options {
    NodeId self;
    paxos::Value base;  ///< the newest epoch that this node knows
    /// The epoch to propose, or nullptr to just complete another node's proposal.
    paxos::Value own;
    /// Returns the address of a node's gossip door.
    std::function<std::optional<Address>(NodeId)> address_of;
  };
  struct Outcome {
    paxos::Value decided;  ///< the epoch that was decided; nullptr if this is not known
    /// Says whether the proposed epoch was decided. Errors:
    /// - refused: another epoch was decided in its place
    /// - unavailable: no epoch was decided in time, and the proposed one never will be
    /// - unknown_outcome: the proposed epoch may still be decided
    Result<void> result;
  };
  /// Receives the result of the proposal. It is called exactly once.
  using Done = std::move_only_function<void(Outcome)>;

  Proposal(Environment environment, Options options, Random random, Done done);

  /// Begins the first Paxos round. Call this once. A shared_ptr must own this object.
  void start();
  [[nodiscard]] bool is_over() const { return !done_; }

 private:
  using TakeVote = void (Proposal::*)(NodeId, const paxos::Ballot&, Result<paxos::Vote>);

  void begin_round();
  void ask_acceptances(const paxos::Accept& message);
  /// Records whether the voter answered. If the proposal fails, its error message lists the voters
  /// that did not.
  void note(NodeId voter, const Result<paxos::Vote>& vote);
  void on_promise(NodeId voter, const paxos::Ballot& ballot, Result<paxos::Vote> vote);
  void on_accepted(NodeId voter, const paxos::Ballot& ballot, Result<paxos::Vote> vote);
  /// Returns a callback that passes this node's own vote to `take`, unless the proposal is over.
  [[nodiscard]] Voting::Voted own_vote(const paxos::Ballot& ballot, TakeVote take);
  /// Sends the voter the frame that `make` creates, and passes the answer to `then`.
  void ask(NodeId voter, const Calls::MakeFrame& make,
           std::move_only_function<void(Result<paxos::Vote>)> then);
  void further();
  void pause();
  void end(Outcome outcome);
  [[nodiscard]] Result<void> judge(const Epoch& decided) const;
  [[nodiscard]] Error why_undecided() const;

  Environment env_;
  Options options_;
  Random random_;
  Done done_;
  paxos::Proposer proposer_;
  unsigned lost_rounds_ = 0;
  // The voters that have not answered yet, or whose last answer was an error.
  std::set<NodeId> silent_;
  std::string last_refusal_;
  // True if `last_refusal_` holds a voter's explicit refusal. Less informative errors, such as
  // timeouts, then do not overwrite it.
  bool has_refused_ = false;
  Alarm pause_;
  Alarm deadline_;
};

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
    EpochLog::Adopt learn;
  };
  using Decided = std::move_only_function<void(Result<void>)>;

  EpochDecisions(Seams seams, Random random) : seams_(std::move(seams)), random_(random) {}

  /// Proposes `next` to the voters as the next epoch. Calls `done` once, with success if `next` was
  /// decided. Control::propose() lists the errors.
  void propose(std::shared_ptr<const Epoch> next, Decided done);
  /// Returns true while this node is proposing an epoch, or stores the one that was decided. A
  /// second proposal would be refused.
  [[nodiscard]] bool is_busy() const;
  /// Call this after each vote. If this node has voted to accept an epoch and no decision follows
  /// within a timeout, the node proposes that epoch itself. The original proposer may have crashed,
  /// and its unfinished proposal could otherwise take effect much later, when nobody expects it.
  void finish_later();

 private:
  void decide(std::shared_ptr<const Epoch> next, Decided done);
  void finish();

  Seams seams_;
  Random random_;
  // This node's latest proposal for an epoch; nullptr before the first one.
  std::shared_ptr<Proposal> proposal_;
  EpochNumber storing_;  // the decided epoch that is being stored, or zero
  Alarm finish_alarm_{seams_.timers, [this] { finish(); }};
};

}  // namespace coterie
