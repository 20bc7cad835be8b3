#include "node/control/epochs/voting.h"

#include <utility>

#include "node/common/identity.h"
#include "ring/paxos/acceptor_codec.h"

namespace coterie {
namespace {

constexpr const char* vote_path = "vote";

}  // namespace

Result<void> Voting::open() {
  const auto bytes = read_file(files_, vote_path);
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
  if (!is_damaged_) return;
  // The vote file is damaged, but its votes were for an epoch that has now been decided, so they no
  // longer matter. Replace the file, so that it is intact at the next restart.
  const auto& fresh = acceptor_->state();
  if (auto kept = replace_file(files_, vote_path, paxos::encode_acceptor(fresh)); !kept) {
    log_.error("epochs", kept.error().message);
    return;
  }
  kept_ = fresh;
  is_damaged_ = false;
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

Result<paxos::Vote> Voting::on_prepare(const paxos::Prepare& message) {
  if (auto may = may_vote(); !may) return std::unexpected(std::move(may.error()));
  return settle(acceptor_->on_prepare(message), message.slot.number);
}

Result<paxos::Vote> Voting::on_accept(const paxos::Accept& message) {
  if (auto may = may_vote(); !may) return std::unexpected(std::move(may.error()));
  return settle(acceptor_->on_accept(message), message.slot.number);
}

Result<paxos::Vote> Voting::settle(Result<paxos::Acceptor::Answer> answer, EpochNumber slot) {
  if (!answer) return std::unexpected(std::move(answer.error()));
  if (answer->must_keep) {
    const auto& state = acceptor_->state();
    if (auto kept = replace_file(files_, vote_path, paxos::encode_acceptor(state)); !kept) {
      acceptor_.emplace(self_, epochs_.newest(), kept_);
      return std::unexpected(std::move(kept.error()));
    }
    kept_ = state;
  }
  // If the proposer asks about an epoch number that is already decided, reply with that epoch.
  if (answer->vote.verdict == paxos::Verdict::decided) {
    if (const auto exact = epochs_.find(slot)) answer->vote.epoch = exact;
  }
  return std::move(answer->vote);
}

}  // namespace coterie
