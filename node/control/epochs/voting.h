#pragma once

#include <optional>

#include "base/env/file.h"
#include "base/error.h"
#include "base/log.h"
#include "node/control/epochs/epoch_log.h"
#include "ring/paxos/acceptor.h"

namespace coterie {

/// Casts this node's votes on the next epoch. Each vote is persisted in the file "vote" in the data
/// directory before it is sent.
class Voting {
 public:
  /// `epochs` must be open and must outlive this object.
  Voting(NodeId self, FileSystem& files, const EpochLog& epochs, Log& log)
      : self_(self), files_(files), epochs_(epochs), log_(log) {}

  /// Loads the votes stored before the last restart. A damaged file is not an error, but the node
  /// may then have forgotten a promise, so it abstains until the other voters have decided the next
  /// epoch. Errors: io.
  [[nodiscard]] Result<void> open();
  /// Moves the voting on to the epoch that follows the newest one. Call this when epochs.newest()
  /// has changed.
  void on_epoch();

  /// Answers a proposer that asks for this node's promise. Errors: unavailable (no epoch yet);
  /// refused and invalid_argument as in paxos::Acceptor; io.
  [[nodiscard]] Result<paxos::Vote> on_prepare(const paxos::Prepare& message);
  /// Answers a proposer that asks this node to accept an epoch. Errors: those of on_prepare().
  [[nodiscard]] Result<paxos::Vote> on_accept(const paxos::Accept& message);

  /// Turns abstention on or off. A node abstains from voting while it may have forgotten its
  /// earlier votes.
  void abstain(bool abstains) { abstains_ = abstains; }
  /// Returns an error with the reason if this node currently cannot vote.
  [[nodiscard]] Result<void> may_vote() const;
  /// Returns the last vote as it is on disk, or nullptr if the file is damaged.
  [[nodiscard]] const paxos::AcceptorState* kept() const { return is_damaged_ ? nullptr : &kept_; }

  /// Returns true if this node has voted for a proposed epoch, and has not heard yet which epoch
  /// was decided.
  [[nodiscard]] bool is_undecided() const {
    return acceptor_.has_value() && acceptor_->state().value != nullptr;
  }

 private:
  [[nodiscard]] Result<paxos::Vote> settle(Result<paxos::Acceptor::Answer> answer,
                                           EpochNumber slot);

  NodeId self_;
  FileSystem& files_;
  const EpochLog& epochs_;
  Log& log_;
  std::optional<paxos::Acceptor> acceptor_;  // decides how to vote; empty before the first epoch
  paxos::AcceptorState kept_;                // the votes as they are on disk
  bool is_damaged_ = false;                  // the stored votes could not be read
  bool abstains_ = false;
};

}  // namespace coterie
