#include "node/registers/quorum_read.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/planted.h"
#include "node/registers/calls.h"
#include "node/registers/transactions/other_drafts.h"

namespace coterie::registers {
namespace {

/// Returns true if the copy has not changed since the quorum read began.
bool is_from_before(const QuorumRead::Vote& vote) {
  if (is_planted("quorum read without positions")) return true;
  const bool is_same_run =
      vote.changed.run == vote.heard.run || is_planted("quorum read of any run");
  return is_same_run && vote.changed.position <= vote.heard.position;
}

}  // namespace

QuorumRead::QuorumRead(std::vector<Subject> subjects, WallTime now, const FlushState& flush)
    : subjects_(std::move(subjects)),
      tallies_(subjects_.size()),
      now_(now),
      flush_(flush),
      unconfirmed_(subjects_.size()) {}

void QuorumRead::on_vote(std::size_t subject, std::size_t place, const Vote& vote) {
  Tally& tally = tallies_[subject];
  if (state_ != State::open || tally.is_confirmed) return;
  // A single register needs no positions, because any moment between the votes will do.
  if (subjects_.size() > 1 && !is_from_before(vote)) return on_refused(subject, place);
  if (!tally.digest) tally.digest = vote.digest;
  if (tally.digest != vote.digest || (vote.is_too_large && !tally.root) ||
      (vote.record && !tally.root && !take_record(subject, vote))) {
    state_ = State::dismissed;
    return;
  }
  tally.agreed |= transition::Places{1} << place;
  tally.is_confirmed = tally.root && subjects_[subject].quorum.is_reached(tally.agreed);
  if (tally.is_confirmed && --unconfirmed_ == 0) state_ = State::confirmed;
  if (!tally.is_confirmed && awaited(subject) == 0) state_ = State::spoiled;
}

void QuorumRead::on_refused(std::size_t subject, std::size_t place) {
  if (state_ != State::open || tallies_[subject].is_confirmed) return;
  transition::Places& asked = subjects_[subject].asked;
  asked &= ~(transition::Places{1} << place);
  if (!subjects_[subject].quorum.is_reached(asked) || awaited(subject) == 0) {
    state_ = State::spoiled;
  }
}

/// Returns false if the register needs a change before anybody may read it.
bool QuorumRead::take_record(std::size_t subject, const Vote& vote) {
  const Subject& about = subjects_[subject];
  Tally& tally = tallies_[subject];
  if (!vote.record->empty()) tally.record = std::make_shared<const Bytes>(*vote.record);
  auto contents = tally.record ? decode_register(about.key, *tally.record) : Result<Register>();
  if (!contents) return false;
  const Ballot& ballot = contents->accepted;
  const std::uint64_t expires_ms = first_expiry_ms(*contents);
  const auto now_ms = static_cast<std::uint64_t>(now_.time_since_epoch().count());
  if ((!ballot.is_none() && ballot.configuration != about.configuration) || contents->marks.lock ||
      (contents->flushes < flush_.flushes && records_in(*contents) != 0) ||
      (expires_ms != 0 && expires_ms <= now_ms)) {
    return false;
  }
  tally.floor = vote.floor;
  tally.root = *std::move(contents);
  held_bytes_ += vote.record->size();
  return true;
}

void QuorumRead::run(const RecordRoles& roles, std::span<const Queued> calls,
                     const StoredRecord& stored_page, const Deliver& deliver) {
  check(subjects_.size() == 1 || calls.size() == 1, "the other registers can be lent only once");
  std::vector<ReadEntry> borrowed(subjects_.size() - 1);
  for (std::size_t i = 1; i < subjects_.size(); ++i) {
    const std::uint64_t floor = calls.front().call.revision_base + tallies_[i].floor;
    ReadEntry& entry = borrowed[i - 1];
    entry.revision = tallies_[i].root->revision;
    entry.next_revision = std::max(entry.revision, floor) + 1;
    entry.key = std::move(subjects_[i].key);
  }
  const Subject& home = subjects_.front();
  const auto source = [&](const PageName& name) -> Result<Bytes> {
    return stored_page(page_key(home.key, name.number));
  };
  Draft draft(*std::move(tallies_.front().root), {.roles = roles,
                                                  .now = now_,
                                                  .floor = tallies_.front().floor,
                                                  .key = home.key,
                                                  .source = source,
                                                  .flush = flush_});
  draft.apply_flush();
  const ReadSet none;
  std::size_t answer_bytes = 0;
  for (const Queued& each : calls) {
    OtherDrafts others(draft, home.partition_key, none);
    for (std::size_t i = 1; i < subjects_.size(); ++i) {
      others.lend(subjects_[i].partition_key, borrowed[i - 1], &*tallies_[i].root);
    }
    const bool has_room =
        answer_bytes + draft.pages().work_bytes() <= limits::register_change_bytes;
    auto result = has_room && !draft.is_stuck() ? run_function(draft, others, each) : std::nullopt;
    // A read changes its drafts if it finds that something has expired.
    if (!result || draft.is_stuck() || draft.is_changed() || !others.decisions(0).empty()) {
      deliver(each.call.request, std::nullopt);
      continue;
    }
    if (*result) answer_bytes += (*result)->size();
    deliver(each.call.request, Answer{each.call.request, draft.revision(), *std::move(result)});
  }
}

Needs registers_named_by(const RecordRoles& roles, const Queued& each, BytesView home,
                         WallTime now) {
  const ReadSet none;
  Draft empty(Register{}, {.roles = roles, .now = now});
  OtherDrafts others(empty, home, none);
  (void)run_function(empty, others, each);
  return others.take_needs();
}

}  // namespace coterie::registers
