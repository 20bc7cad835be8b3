#include "node/control/recovery/own_mark.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace coterie {

Result<void> OwnMark::open() {
  auto recovery = load_recovery(files_.blocking());
  if (!recovery) return std::unexpected(std::move(recovery.error()));
  recovery_ = *recovery;
  at_start_ = synced();
  settle_votes();
  return {};
}

/// Turns this node's voting off or on, according to the state of its recovery. A node that was
/// started with --recover-as has forgotten its votes. It does not vote until the epochs on which it
/// may have voted are decided.
void OwnMark::settle_votes() {
  voting_.abstain(recovery_ && recovery_->votes != Recovery::Votes::over);
}

bool OwnMark::note_log(ShardIndex shard, const OwnLog& log) {
  return std::exchange(logs_[shard.value], log).log_id == 0;
}

bool OwnMark::are_logs_open() const {
  return std::ranges::count(logs_, 0U, &OwnLog::log_id) == 0;
}

wire::LifeMark OwnMark::mark(bool with_unsynced) const {
  wire::LifeMark out{.node = identity_.node,
                     .life = recovery_ ? recovery_->life : 0,
                     .incarnation = identity_.incarnation,
                     .run = run_,
                     .is_recovering = is_without_life()};
  if (const auto* vote = voting_.kept(); vote != nullptr) {
    out.vote_slot = vote->slot;
    out.promised = {.round = vote->promised.round, .proposer = vote->promised.proposer};
    out.accepted = {.round = vote->accepted.round, .proposer = vote->accepted.proposer};
  }
  for (const OwnLog& log : logs_) {
    out.logs.push_back({.log_id = log.log_id, .synced = with_unsynced ? log.last : log.synced});
  }
  out.is_recovering = out.is_recovering || is_unproven(out);
  return out;
}

wire::LifeMark OwnMark::written() const {
  auto out = mark(true);
  // If the vote file is damaged, act as if this node had voted on the highest possible epoch.
  // Otherwise the missing votes would look like a disk that was restored to an older state. The
  // class Voting deals with the damage.
  if (voting_.kept() == nullptr) out.vote_slot.lineage = ~std::uint32_t{0};
  return out;
}

/// Returns true if other nodes must not remember the mark `own` yet. Until the logs are open, this
/// process may be running on an old copy of the data directory. Nodes that remembered its mark
/// would then refuse the up-to-date directory.
///
/// The exception is a mark with new votes or a new life, which must always be remembered.
bool OwnMark::is_unproven(const wire::LifeMark& own) const {
  const auto said_by = [](const wire::LifeMark& mark) {
    return std::tuple(mark.life, mark.vote_slot, mark.promised.round, mark.promised.proposer,
                      mark.accepted.round, mark.accepted.proposer);
  };
  return !are_logs_open() && said_by(own) == said_by(at_start_);
}

void OwnMark::keep(const Recovery& next, FileJobs::Done done) {
  is_keeping_ = true;
  files_.run([next](FileSystem& files) { return keep_recovery(files, next); },
             [this, next, then = std::move(done)](Result<void> kept) mutable {
               is_keeping_ = false;
               if (kept) {
                 recovery_ = next;
                 settle_votes();
               }
               then(std::move(kept));
             });
}

}  // namespace coterie
