#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "ring/paxos/messages.h"

namespace coterie::paxos {

/// One node's attempt to get the epoch after `base` decided (L. Lamport, Paxos Made Simple, 2001).
/// It does no I/O, and messages may be lost, duplicated or delayed.
///
/// Each round has three steps:
/// 1. begin() returns a `Prepare` for all voters.
/// 2. Once a majority has promised, on_promise() returns an `Accept` for all voters.
/// 3. Once a majority has accepted, the value is decided.
///
/// If a round is refused by too many voters or gets too few answers in time, the caller waits and
/// calls begin() again. The pause must be random and grow, or two proposers could outbid each other
/// for ever.
///
/// Another proposer's value may be decided: if voters have already accepted a value, this proposer
/// must propose that value instead of its own.
class Proposer {
 public:
  struct Options {
    NodeId self;
    Value base;  ///< the newest epoch that this node knows; not null
    /// The epoch to propose, which must follow `base`. If null, this proposer only completes a
    /// proposal that another node started.
    Value own;
  };
  enum class Phase : std::uint8_t {
    idle,       ///< no round is under way: before begin(), and after a failed round
    preparing,  ///< waits until a majority of the voters has promised
    accepting,  ///< waits until a majority of the voters has accepted
    decided,    ///< an epoch is decided; decided() returns it
    /// There is nothing to propose: this proposer has no epoch of its own, and the voters have
    /// accepted none.
    nothing,
  };

  explicit Proposer(Options options);

  /// Begins a round and returns the message to send to voters(). The new ballot is higher than all
  /// ballots that this proposer has heard of. Must not be called once the value is decided.
  [[nodiscard]] Prepare begin();
  /// Handles a voter's answer to the `Prepare` with this ballot. When a majority has promised,
  /// returns the `Accept` to send to voters(). This happens at most once in each round.
  [[nodiscard]] std::optional<Accept> on_promise(NodeId from, const Ballot& ballot,
                                                 const Vote& vote);
  /// Handles a voter's answer to the `Accept` with this ballot.
  void on_accepted(NodeId from, const Ballot& ballot, const Vote& vote);
  /// Reports that a request for `ballot` to the voter `from` failed or timed out. This counts as a
  /// refusal, unless the voter has already agreed.
  void on_failed(NodeId from, const Ballot& ballot);
  /// Ends this attempt, because the node has learned from another source that `epoch` is decided.
  /// Does nothing if `epoch` is older than the epoch that this proposer tries to decide.
  void on_decided(const Value& epoch);

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] std::span<const NodeId> voters() const { return options_.base->voters(); }
  [[nodiscard]] Slot slot() const { return slot_after(*options_.base); }
  /// Returns the decided epoch, or null if there is none yet. If this node has fallen behind, it
  /// may be a later epoch: a proposer for epoch 8 may learn that the voters have already decided
  /// epoch 10.
  [[nodiscard]] const Value& decided() const { return decided_; }
  /// Returns true if this proposer has asked voters to accept its own value. From then on the value
  /// may be decided, even if this node fails.
  [[nodiscard]] bool may_win() const { return may_win_; }

 private:
  [[nodiscard]] bool is_awaited(NodeId from, const Ballot& ballot, Phase phase) const;
  [[nodiscard]] bool has_granted(NodeId voter) const;
  void grant(NodeId from);
  void refuse(NodeId from);
  [[nodiscard]] std::size_t majority() const { return voters().size() / 2 + 1; }

  Options options_;
  Phase phase_ = Phase::idle;
  Ballot ballot_;
  // The highest round in any ballot that this proposer has heard of.
  std::uint64_t highest_round_ = 0;
  std::vector<NodeId> granted_;  // voters that granted the current request; sorted
  std::vector<NodeId> refused_;  // voters that refused the current request; sorted
  // The highest ballot under which a voter has already accepted a value, according to the promises
  // of this round.
  Ballot found_;
  Value value_;  // the value that this round proposes
  Value decided_;
  bool may_win_ = false;
};

}  // namespace coterie::paxos
