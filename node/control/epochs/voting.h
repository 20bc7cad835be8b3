#pragma once

#include <functional>
#include <optional>

#include "base/error.h"
#include "base/log.h"
#include "node/common/file_jobs.h"
#include "node/control/epochs/epoch_log.h"
#include "ring/paxos/acceptor.h"

namespace coterie {

/// Casts this node's votes on the next epoch. Each vote is persisted in the file "vote" in the data
/// directory before it is sent.
class Voting {
 public:
  /// Gets a vote once it is durable, during the call or later.
  using Voted = std::move_only_function<void(Result<paxos::Vote>)>;

  /// `epochs` must be open and must outlive this object.
  Voting(NodeId self, FileJobs& files, const EpochLog& epochs, Log& log)
      : self_(self), files_(files), epochs_(epochs), log_(log) {}

  /// Loads the votes stored before the last restart. A damaged file is not an error, but the node
  /// may then have forgotten a promise, so it abstains until the other voters have decided the next
  /// epoch. Errors: io.
  [[nodiscard]] Result<void> open();
  /// Moves the voting on to the epoch that follows the newest one. Call this when epochs.newest()
  /// has changed.
  void on_epoch();

  /// Answers a proposer that asks for this node's promise. Errors: unavailable (no epoch yet);
  /// refused and invalid_argument as in paxos::Acceptor; those of FileJobs::run().
  void on_prepare(const paxos::Prepare& message, Voted done);
  /// Answers a proposer that asks this node to accept an epoch. Errors: those of on_prepare().
  void on_accept(const paxos::Accept& message, Voted done);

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
  using Ask = std::function<Result<paxos::Acceptor::Answer>(paxos::Acceptor&)>;

  void vote(Ask ask, EpochNumber slot, Voted done);
  void tell(paxos::Vote vote, EpochNumber slot, Voted done) const;
  void keep(const paxos::AcceptorState& state, FileJobs::Done done);

  NodeId self_;
  FileJobs& files_;
  const EpochLog& epochs_;
  Log& log_;
  std::optional<paxos::Acceptor> acceptor_;  // decides how to vote; empty before the first epoch
  paxos::AcceptorState kept_;                // the votes as they are on disk
  bool is_damaged_ = false;                  // the stored votes could not be read
  bool abstains_ = false;
  bool is_keeping_ = false;
};

}  // namespace coterie
