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
  Ballot accepted;  ///< the ballot of `value`, at most `promised`; round 0 if nothing was accepted
  Value value;      ///< the accepted epoch; null if nothing was accepted
};

/// A voter's part in the decision on the next epoch (L. Lamport, Paxos Made Simple, 2001, section
/// 2.2; docs/architecture.md, Topology). It does no I/O: the caller makes its state durable and
/// sends its votes.
///
/// An acceptor promises each ballot only once. If a proposer restarts, it may forget its last
/// ballot and use the same one for another value. The acceptors then refuse it, so two values
/// cannot win with one ballot.
class Acceptor {
 public:
  struct Answer {
    Vote vote;
    /// If true, state() must be durable before the vote is sent. If state() cannot be stored, do
    /// not send the vote, and make a new acceptor from the state that was stored before.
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

  /// Call this when `epoch` was decided and is durable on this node. An epoch that is not newer is
  /// ignored.
  void on_decided(Value epoch);

  [[nodiscard]] const AcceptorState& state() const { return state_; }
  [[nodiscard]] const Value& newest() const { return newest_; }

 private:
  /// Checks whether this node can vote on the slot. If it can, returns the verdict `granted`, but
  /// the caller must still compare the ballots. If it cannot, returns the vote or error to send
  /// back.
  [[nodiscard]] Result<Vote> judge(const Slot& slot) const;

  NodeId self_;
  Value newest_;
  AcceptorState state_;
};

}  // namespace coterie::paxos
