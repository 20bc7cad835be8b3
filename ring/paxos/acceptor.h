#pragma once

#include "base/error.h"
#include "base/ids.h"
#include "ring/paxos/messages.h"

namespace coterie::paxos {

/// The state that an acceptor must never forget. It concerns only the open slot: the epoch after
/// the newest one that the acceptor knows. Earlier slots are decided, so their promises no longer
/// matter.
struct AcceptorState {
  EpochNumber slot;
  Ballot promised;
  /// The ballot in which `value` was accepted; never above `promised`. Its round is 0 if nothing
  /// was accepted.
  Ballot accepted;
  Value value;  ///< the accepted epoch; null if nothing was accepted
};

/// The Paxos acceptor that each voter runs to decide the next epoch (L. Lamport, Paxos Made Simple,
/// 2001, section 2.2; docs/architecture.md, Topology). It does no I/O: the caller saves the state
/// durably and sends the votes.
///
/// An acceptor promises each ballot only once. A restarted proposer may forget its last ballot and
/// reuse it for another value. The acceptors refuse the repeated ballot, so one ballot can never
/// decide two values.
class Acceptor {
 public:
  struct Answer {
    Vote vote;
    /// If true, state() must be durable before the vote is sent. If saving it fails, do not send
    /// the vote, and recreate the acceptor from the last saved state.
    bool must_keep = false;
  };

  /// `newest` is the newest decided epoch, and must not be null. `kept` is the state that this
  /// voter has stored. Both must be durable. `kept` is ignored unless it concerns the epoch after
  /// `newest`.
  Acceptor(NodeId self, Value newest, AcceptorState kept);

  /// on_prepare() and on_accept() answer a proposer. Errors: `refused` if this node is not a voter,
  /// or the proposer knows a different epoch under the same number; `invalid_argument` if the
  /// proposed epoch cannot follow the newest one (ring/succession.h).
  [[nodiscard]] Result<Answer> on_prepare(const Prepare& message);
  [[nodiscard]] Result<Answer> on_accept(const Accept& message);

  /// Moves the acceptor on to the epoch after `epoch`, and forgets its earlier promise and vote.
  /// Call this once `epoch` has been decided and is durable on this node. Does nothing if the
  /// acceptor already knows this epoch or a later one.
  void on_decided(Value epoch);

  [[nodiscard]] const AcceptorState& state() const { return state_; }
  [[nodiscard]] const Value& newest() const { return newest_; }

 private:
  /// Checks whether this node can vote on the epoch that `slot` names. The result `granted` means
  /// that it can, and the caller goes on to compare the ballots. Any other result is the answer to
  /// send to the proposer.
  [[nodiscard]] Result<Vote> judge(const Slot& slot) const;

  NodeId self_;
  Value newest_;
  AcceptorState state_;
};

}  // namespace coterie::paxos
