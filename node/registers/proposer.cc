#include "node/registers/proposer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "base/planted.h"
#include "storage/records/record.h"

namespace coterie::registers {
namespace {

Result<Register> contents_of(BytesView key, BytesView record) {
  return record.empty() ? Register{} : decode_register(key, record);
}

}  // namespace

Orders Proposer::begin(Situation situation) {
  situation_ = std::move(situation);
  // A round always needs a majority of the old owners and a majority of the new ones. With smaller
  // quorums, two coordinators could decide different things. With a quorum of only one group, a
  // coordinator would miss what the other group has chosen.
  quorum_ = transition::PlaceQuorum::of_register(situation_.groups);
  if (is_planted("one group")) {
    quorum_ = transition::PlaceQuorum::of_read(
        situation_.groups, transition::majority_among(situation_.groups.old_owners));
  }
  base_ = std::move(situation_.local);
  has_proposed_ = is_chosen_ = is_kept_ = false;
  leader_.reset();
  proposal_.reset();
  calls_.begin_round();
  if (!has_work()) return {};

  auto ours = contents_of(key_, base_);
  base_ballot_ = ours ? ours->accepted : Ballot{};
  ballot_ = base_ballot_.successor();
  // Make sure that prepare() chooses a ballot above `ballot_`, which is already taken: owners that
  // accepted `base_ballot_` have also promised `ballot_` to that ballot's coordinator.
  highest_ = std::max({highest_, ballot_.counter, situation_.floor});
  if (!ours) return prepare();
  if (ours->promised.configuration == situation_.configuration) {
    highest_ = std::max(highest_, ours->promised.counter);
    const std::uint64_t usual = std::max(ballot_.counter, situation_.floor);
    if (ours->promised.counter > usual + limits::register_lead / 4) {
      leader_ = ours->promised.coordinator;
    }
  }
  if (base_ballot_.is_none()) return decide(Basis::guessed, *std::move(ours));
  // Votes cast in an earlier configuration are not valid in the current one.
  if (base_ballot_.configuration != situation_.configuration && !is_planted("old votes"))
    return prepare();
  const bool is_leased = situation_.may_skip_promises &&
                         base_ballot_.coordinator == situation_.name && ours->promised.is_none();
  return decide(is_leased ? Basis::leased : Basis::guessed, *std::move(ours));
}

bool Proposer::is_in_doubt() const {
  if (is_planted("unchosen lease")) return has_proposed_ && !is_kept_;
  if (is_planted("unkept lease")) return has_proposed_ && !is_chosen_;
  return has_proposed_ && !(is_chosen_ && is_kept_);
}

Orders Proposer::on_read(std::size_t place, std::uint64_t digest) {
  if (phase_ != Phase::reading) return {};
  // If any owner's digest differs from this node's, start a ballot immediately. The remaining
  // owners might still form a matching majority, but do not wait for them, because they might be
  // down.
  if (digest != (base_.empty() ? 0 : digest_of_encoded(base_))) return prepare();
  if (!take_answer(place)) return {};
  return has_answers_ ? finish() : decide(Basis::read);
}

Orders Proposer::on_promise(std::size_t place, BytesView record) {
  if (phase_ != Phase::preparing) return {};
  const auto theirs = record.empty() ? RegisterBallots{} : check_register(key_, record);
  if (!theirs) return on_refused(place);
  if (answered_ != 0 && theirs->accepted != base_ballot_) basis_ = Basis::promised;
  if (answered_ == 0 || theirs->accepted > base_ballot_) {
    base_ballot_ = theirs->accepted;
    base_ = record;
  }
  if (proposal_ && proposal_->base < base_ballot_) proposal_.reset();
  if (!take_answer(place)) return {};
  // Equal ballots have equal contents, so another run of the calls would give the same proposal.
  if (has_proposal() && proposal_->base == base_ballot_) return propose();
  proposal_.reset();
  const bool is_current =
      base_ballot_.is_none() || base_ballot_.configuration == situation_.configuration;
  return decide(is_current ? basis_ : Basis::promised);
}

Orders Proposer::on_accepted(std::size_t place) {
  if (phase_ != Phase::accepting || !take_answer(place)) return {};
  is_chosen_ = true;
  is_tidying_ = storing_.has_value();
  auto answers = finish().answers;
  Orders orders = storing_ ? store() : Orders{};
  orders.answers = std::move(answers);
  orders.expired = expired_;
  return orders;
}

Orders Proposer::on_page(std::size_t place, std::size_t index, BytesView record) {
  if (phase_ != Phase::fetching) return {};
  return after_fetch(fetch_.on_page(key_, place, index, record));
}

Orders Proposer::on_stored(std::size_t place, std::size_t index) {
  if (phase_ != Phase::storing || !storing_->on_stored(place, index)) return {};
  return take_answer(place) ? store() : Orders{};
}

Orders Proposer::on_refused(std::size_t place, const Ballot& promised) {
  if (phase_ == Phase::idle) return {};
  if (phase_ == Phase::fetching) return after_fetch(fetch_.on_refused(place));
  highest_ = std::max(highest_, promised.counter);
  refused_ |= transition::Places{1} << place;
  // Keep waiting only if a quorum is still possible and this owner has not promised a higher
  // ballot. If it has, retrying is quicker than waiting for the other owners, which might be down.
  if (promised.is_none() && quorum_.is_reachable_without(refused_)) return {};
  return phase_ == Phase::reading ? prepare() : give_up();
}

Orders Proposer::decide(Basis basis) {
  return decide(basis, *contents_of(key_, base_));
}

/// Runs the pending client calls on the newest known contents of the register, and decides what
/// must happen before the calls can be answered. `base` is the decoded base_.
Orders Proposer::decide(Basis basis, Register&& base) {
  basis_ = basis;
  const auto& no_room = situation_.no_room ? situation_.no_room : situation_.bucket_full;
  Draft draft(std::move(base), {.roles = *roles_,
                                .now = situation_.now,
                                .floor = situation_.floor,
                                .default_time_to_live_ms = calls_.default_time_to_live_ms(),
                                .page_bytes = situation_.page_bytes,
                                .key = key_,
                                .stored_through = stored_through_,
                                .source = [this](const PageName& name) { return page(name); },
                                .no_room = no_room ? &*no_room : nullptr,
                                .flush = situation_.flush});
  if (situation_.has_clock_jumped) {
    draft.outcomes().keep_silent_clients();
  } else if (!situation_.is_clock_steady) {
    draft.outcomes().doubt_silent_clients();
  }
  const Calls::Next next = calls_.run(draft);
  if (next == Calls::Next::again) return decide(basis);
  // Rivals wait until a ballot with a lead is accepted, so even a read uses it.
  const bool is_awaited = basis == Basis::agreed && situation_.lead != 0 && !situation_.no_room;
  const bool must_propose =
      next == Calls::Next::propose || is_tidying_ || basis == Basis::promised || is_awaited;
  if (must_propose) draft.erase_dropped();
  const auto owners = situation_.groups.old_owners | situation_.groups.new_owners;
  const bool may_be_old = basis == Basis::guessed || basis == Basis::leased;
  if (draft.is_stuck()) {
    // Before fetching pages, check that this node has the newest version of the register. The pages
    // of an older version may no longer exist.
    if (may_be_old) return read(false);
    await(Phase::fetching);
    return {.ask = Orders::Ask::fetch,
            .pages = fetch_.begin(key_, draft.pages().missing(), owners)};
  }
  if (!must_propose) return may_be_old && next == Calls::Next::confirm ? read(true) : finish();
  if (basis == Basis::guessed || basis == Basis::read) {
    Orders orders = prepare();
    make_proposal(draft);
    return orders;
  }
  make_proposal(draft);
  return propose();
}

Result<Bytes> Proposer::page(const PageName& name) const {
  auto fetched = fetch_.find(name);
  if (!fetched || !fetched->empty()) return fetched;
  return situation_.stored_page(page_key(key_, name.number));
}

/// Asks the owners for their digests, to learn whether this node's copy of the register is the
/// newest.
Orders Proposer::read(bool has_answers) {
  has_answers_ = has_answers;
  await(Phase::reading);
  return {.ask = Orders::Ask::read};
}

Orders Proposer::prepare() {
  highest_ += situation_.lead;
  ballot_ = {.configuration = situation_.configuration,
             .counter = ++highest_,
             .coordinator = situation_.name};
  basis_ = Basis::agreed;
  await(Phase::preparing);
  return {.ask = Orders::Ask::prepare, .ballot = ballot_};
}

/// Closes the draft under the current ballot, and keeps the result for propose().
void Proposer::make_proposal(Draft& draft) {
  if (situation_.is_clock_steady) draft.outcomes().forget_silent_clients();
  proposal_ = Proposal{.base = base_ballot_, .expired = draft.expired()};
  const std::uint64_t now_ms = draft.now_ms();
  const Register& contents = draft.close(ballot_);
  proposal_->record = encode_register(key_, contents);
  std::size_t held_bytes = 0;
  for (const HeldPage& held : contents.held) held_bytes += held.record.size();
  // Decide whether to move the changed pages (`contents.held`) out of the register's record into
  // records of their own. Normally this happens only once they are too large in total.
  //
  // While expired records or unused pages remain, even one changed page is enough, because storing
  // pages also triggers the next round of cleanup. With no changed page, the cleanup has made no
  // progress, so it stops.
  if (held_bytes > (needs_tidying(contents, now_ms) ? 0 : situation_.held_bytes)) {
    proposal_->storing.emplace(key_, contents);
  }
}

Orders Proposer::propose() {
  Proposal proposal = *std::exchange(proposal_, std::nullopt);
  const auto owners = situation_.groups.old_owners | situation_.groups.new_owners;
  // Other owners answer, so this node is about to learn their time.
  if (!situation_.is_clock_verified && std::popcount(owners) > 1) {
    phase_ = Phase::idle;
    return {.ask = Orders::Ask::rest};
  }
  expired_ = proposal.expired;
  storing_ = std::move(proposal.storing);
  calls_.on_proposed();
  has_proposed_ = true;
  is_kept_ = false;
  await(Phase::accepting);
  return {.ask = Orders::Ask::accept, .ballot = ballot_, .record = std::move(proposal.record)};
}

Orders Proposer::after_fetch(PageFetch::State state) {
  if (state == PageFetch::State::waiting) return {};
  return state == PageFetch::State::done ? decide(basis_) : give_up();
}

Orders Proposer::store() {
  auto pages = storing_->next_step();
  if (is_planted("unstored pages")) stored_through_ = storing_->through();
  if (!pages.empty()) {
    await(Phase::storing);
    return {.ask = Orders::Ask::store, .pages = std::move(pages)};
  }
  stored_through_ = storing_->through();
  phase_ = Phase::idle;
  return {};
}

Orders Proposer::finish() {
  phase_ = Phase::idle;
  fetch_ = {};
  return {.answers = calls_.end_round()};
}

Orders Proposer::give_up() {
  if (phase_ == Phase::idle) return {};
  phase_ = Phase::idle;
  proposal_.reset();
  // Stop cleaning up expired records and unused pages. The next change of the register resumes the
  // cleanup.
  is_tidying_ = false;
  return {.ask = Orders::Ask::rest};
}

void Proposer::withdraw() {
  highest_ -= situation_.lead + 1;
  phase_ = Phase::idle;
  proposal_.reset();
}

Bytes Proposer::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(std::to_underlying(phase_));
  calls_.describe(writer);
  writer.varint(highest_);
  writer.varint(stored_through_);
  writer.u8(is_tidying_ ? 1 : 0);
  writer.u8(has_proposed_ ? 1 : 0);
  writer.u8(has_proposed_ && is_chosen_ ? 1 : 0);
  writer.u8(has_proposed_ && is_kept_ ? 1 : 0);
  fetch_.describe(writer);
  if (is_idle()) return out;
  writer.sized(base_);
  writer.u8(std::to_underlying(basis_));
  writer.u8(has_answers_ ? 1 : 0);
  writer.varint(ballot_.counter);
  writer.varint(situation_.name.value);
  writer.varint(situation_.configuration.value);
  writer.varint(situation_.floor);
  writer.varint(situation_.flush.step);
  writer.varint(answered_);
  writer.varint(refused_);
  writer.sized(has_proposal() ? BytesView(proposal_->record) : BytesView());
  if (storing_) storing_->describe(writer);
  return out;
}

void Proposer::await(Phase phase) {
  phase_ = phase;
  answered_ = 0;
  refused_ = 0;
}

/// Counts an answer. Returns true once enough owners have answered.
bool Proposer::take_answer(std::size_t place) {
  answered_ |= transition::Places{1} << place;
  return quorum_.is_reached(answered_);
}

}  // namespace coterie::registers
