#include "node/control/epochs/voting.h"

#include <memory>
#include <utility>

#include "node/common/identity.h"
#include "ring/paxos/acceptor_codec.h"

namespace coterie {
namespace {

constexpr const char* vote_path = "vote";

}  // namespace

Result<void> Voting::open() {
  const auto bytes = read_file(files_.blocking(), vote_path);
  if (!bytes) return std::unexpected(bytes.error());
  if (*bytes) {
    auto state = paxos::decode_acceptor(**bytes);
    if (state) {
      kept_ = *std::move(state);
    } else {
      is_damaged_ = true;
      log_.error("epochs",
                 "the file `vote` in the data directory is damaged (" + state.error().message +
                     "); this node votes again after the other voters have decided the next epoch");
    }
  }
  if (epochs_.newest() != nullptr) acceptor_.emplace(self_, epochs_.newest(), kept_);
  return {};
}

void Voting::on_epoch() {
  const auto& newest = epochs_.newest();
  if (!acceptor_) {
    acceptor_.emplace(self_, newest, kept_);
    return;
  }
  if (newest->number() <= acceptor_->newest()->number()) return;
  acceptor_.emplace(self_, newest, kept_);
  if (!is_damaged_ || is_keeping_) return;
  // The vote file is damaged, but its votes were for an epoch that has now been decided, so they no
  // longer matter. Replace the file, so that it is intact at the next restart.
  keep(acceptor_->state(), [this](const Result<void>& kept) {
    if (!kept) return log_.error("epochs", kept.error().message);
    is_damaged_ = false;
  });
}

Result<void> Voting::may_vote() const {
  if (!acceptor_) {
    return fail(ErrorCode::unavailable,
                "this node does not belong to a cluster yet; try again later");
  }
  if (abstains_) {
    return fail(
        ErrorCode::refused,
        "this node was started with --recover-as or --refill-shards, and has lost its earlier "
        "votes. It votes again after the other voters have decided the next epoch. If there are "
        "too few other voters for that, stop this node, run `cluster-admin force-lineage` at "
        "another node and name this one as lost, then start this node again");
  }
  // A node votes only on the epoch after its newest one. So a stored vote on a later epoch means
  // that epoch files are missing on this disk.
  if (is_damaged_ || kept_.slot > acceptor_->state().slot) {
    return fail(ErrorCode::refused,
                "this node's stored votes or epochs are damaged; it votes again after the next "
                "epoch has been decided");
  }
  return {};
}

void Voting::on_prepare(const paxos::Prepare& message, Voted done) {
  vote([message](paxos::Acceptor& acceptor) { return acceptor.on_prepare(message); },
       message.slot.number, std::move(done));
}

void Voting::on_accept(const paxos::Accept& message, Voted done) {
  vote([message](paxos::Acceptor& acceptor) { return acceptor.on_accept(message); },
       message.slot.number, std::move(done));
}

/// Votes are cast one at a time, so that each rests only on durable ones.
void Voting::vote(Ask ask, EpochNumber slot, Voted done) {
  if (is_keeping_) {
    return files_.wait([this, again = std::move(ask), slot,
                        then = std::move(done)](const Result<void>& waited) mutable {
      if (!waited) return then(std::unexpected(waited.error()));
      vote(std::move(again), slot, std::move(then));
    });
  }
  if (auto may = may_vote(); !may) return done(std::unexpected(std::move(may.error())));
  paxos::Acceptor next = *acceptor_;
  auto answer = ask(next);
  if (!answer) return done(std::unexpected(std::move(answer.error())));
  if (!answer->must_keep) {
    acceptor_ = std::move(next);
    return tell(std::move(answer->vote), slot, std::move(done));
  }
  keep(next.state(),
       [this, cast = std::move(answer->vote), then = std::move(done)](Result<void> kept) mutable {
         // The node may have learned meanwhile that its data directory is an old copy.
         if (kept) kept = may_vote();
         if (!kept) return then(std::unexpected(std::move(kept.error())));
         then(std::move(cast));
       });
}

/// If the proposer asks about an epoch number that is already decided, the vote gets that epoch.
void Voting::tell(paxos::Vote vote, EpochNumber slot, Voted done) const {
  if (vote.verdict != paxos::Verdict::decided) return done(std::move(vote));
  epochs_.find(slot, [cast = std::move(vote),
                      then = std::move(done)](std::shared_ptr<const Epoch> exact) mutable {
    if (exact != nullptr) cast.epoch = std::move(exact);
    then(std::move(cast));
  });
}

void Voting::keep(const paxos::AcceptorState& state, FileJobs::Done done) {
  is_keeping_ = true;
  files_.replace(vote_path, paxos::encode_acceptor(state),
                 [this, state, then = std::move(done)](Result<void> kept) mutable {
                   is_keeping_ = false;
                   if (kept) {
                     kept_ = state;
                     acceptor_.emplace(self_, epochs_.newest(), kept_);
                   }
                   then(std::move(kept));
                 });
}

}  // namespace coterie
