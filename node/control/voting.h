#pragma once

#include <optional>

#include "base/env/file.h"
#include "base/error.h"
#include "base/log.h"
#include "node/control/epoch_log.h"
#include "ring/paxos/acceptor.h"

namespace coterie {

/// Gives this node's votes on the next epoch. Before the node answers, everything that it must
/// remember is stored in the file "vote" of the data directory.
class Voting {
 public:
  /// `epochs` must be open and must outlive this object.
  Voting(NodeId self, FileSystem& files, const EpochLog& epochs, Log& log)
      : self_(self), files_(files), epochs_(epochs), log_(log) {}

  /// Reads the votes that earlier runs stored. If the file is damaged, the call succeeds. But the
  /// node may have forgotten a promise then, so it does not vote until others have decided the next
  /// epoch. Errors: io.
  [[nodiscard]] Result<void> open();
  /// Call this when epochs.newest() has changed.
  void on_epoch();

  /// Answers a proposer that asks for this node's promise. Errors: unavailable (no epoch yet);
  /// refused and invalid_argument as in paxos::Acceptor; io.
  [[nodiscard]] Result<paxos::Vote> on_prepare(const paxos::Prepare& message);
  /// Answers a proposer that asks this node to accept an epoch. Errors: those of on_prepare().
  [[nodiscard]] Result<paxos::Vote> on_accept(const paxos::Accept& message);

  /// If `abstains` is true, this node gives no votes until the next call, because it may have
  /// forgotten earlier ones.
  void abstain(bool abstains) { abstains_ = abstains; }
  /// Returns an error if this node gives no votes now. The error says why.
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
