#include "node/registers/transactions/borrower.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"
#include "base/limits/transaction_limits.h"
#include "base/planted.h"
#include "base/wire/stretched.h"
#include "node/registers/transactions/other_drafts.h"

namespace coterie::registers {
namespace {

bool is_member(const Queued& each) {
  return each.state == Queued::State::member;
}

bool needs_locks(const Queued& each) {
  return !each.call.only_reads || each.failed_looks >= limits::transaction_looks;
}

/// Returns true if another attempt would end with this error as well.
bool is_lasting(const Error& error) {
  return error.code == ErrorCode::too_large || error.code == ErrorCode::corrupt ||
         error.code == ErrorCode::read_only || error.code == ErrorCode::invalid_argument;
}

/// Returns the number that a ticket must exceed to commit. A purge may have erased the register and
/// its bar. That bar was below the floor, so the floor counts as a bar too.
std::uint64_t bar_of(const TransactionMarks& marks, std::uint64_t floor) {
  if (is_planted("floor is no bar")) return marks.bar;
  return std::max(marks.bar, floor);
}

}  // namespace

void Borrower::begin_round() {
  is_lending_ = attempt_ && attempt_->phase() == TransactionAttempt::Phase::ready;
}

const ReadSet* Borrower::lend(const Draft& draft) const {
  if (!is_lending_) return nullptr;
  if (draft.marks().lock && !is_planted("locked home")) return nullptr;
  const bool is_barred = attempt_->terms().ticket <= bar_of(draft.marks(), draft.floor());
  if (attempt_->takes_locks() && is_barred && !is_planted("any ticket")) return nullptr;
  return &attempt_->read_set();
}

bool Borrower::commit(Draft& draft, const OtherDrafts& others, std::span<Queued> calls) {
  const bool is_guess = !others.needs().empty();
  auto decisions =
      is_guess ? std::vector<RegisterDecision>() : others.decisions(attempt_->terms().holder);
  // A call that only reads has found expired records. It must not show them as absent unless they
  // are removed, because the next reader's clock may be behind.
  const bool lacks_locks = !attempt_->takes_locks() && !decisions.empty();
  const bool is_outdated = others.spans_flush() && !is_planted("attempt outlasts a flush");
  if (is_guess || lacks_locks || is_outdated) {
    for (Queued& each : calls) {
      if (!is_member(each)) continue;
      each.answer.reset();
      if (lacks_locks) each.failed_looks = limits::transaction_looks;
    }
    ++attempt_->fruitless_runs;
    attempt_->shown_ms = shown_ms(draft);
    is_guess && !is_outdated ? attempt_->want(others.needs()) : attempt_->fail();
    is_lending_ = false;
    return false;
  }
  has_lent_ = true;
  has_committed_ = attempt_->takes_locks() &&
                   (draft.is_changed() || !decisions.empty() || attempt_->was_proposed);
  if (!has_committed_) return true;
  TransactionMarks& marks = draft.change_marks();
  marks.bar = std::max(marks.bar, attempt_->terms().ticket);
  std::ranges::move(decisions, std::back_inserter(marks.decisions));
  return true;
}

/// Returns true if the attempt will not commit from now on. An earlier commit may have succeeded.
bool Borrower::is_lost(std::uint64_t bar, std::span<const Queued> calls) const {
  return attempt_->phase() == TransactionAttempt::Phase::failed ||
         std::ranges::none_of(calls, is_member) ||
         (attempt_->takes_locks() && attempt_->terms().ticket <= bar);
}

bool Borrower::end_run(Draft& draft, std::span<const Queued> calls) {
  const bool is_in_doubt = attempt_ && attempt_->was_proposed;
  // The attempt settles its own locks, as a rival would.
  if (is_in_doubt && is_lost(bar_of(draft.marks(), draft.floor()), calls) &&
      draft.marks().bar < attempt_->terms().ticket) {
    draft.change_marks().bar = attempt_->terms().ticket;
  }
  // Forgetting is not worth a change of its own while another one is coming.
  if (draft.is_changed() || (!attempt_ && deliveries_.can_only_forget())) deliveries_.forget(draft);
  seen_ = draft.marks();
  seen_floor_ = draft.floor();
  seen_ms_ = draft.now_ms();
  const auto is_new = [this](const RegisterDecision& each) { return !deliveries_.knows(each); };
  return is_in_doubt || std::ranges::any_of(seen_.decisions, is_new);
}

void Borrower::on_proposed() {
  if (has_committed_ && !is_planted("unsettled release")) attempt_->was_proposed = true;
}

bool Borrower::end_round(std::span<Queued> calls) {
  deliveries_.on_round(seen_);
  if (!attempt_) return false;
  if (has_lent_ && !attempt_->takes_locks()) {
    attempt_->recheck();
    if (attempt_->phase() == TransactionAttempt::Phase::rechecking) return false;
  }
  const bool has_succeeded = has_lent_ || attempt_->phase() == TransactionAttempt::Phase::confirmed;
  const bool is_settled = !attempt_->was_proposed || seen_.bar >= attempt_->terms().ticket;
  if (!has_succeeded && !(is_settled && is_lost(bar_of(seen_, seen_floor_), calls))) return false;
  end_attempt(calls, has_succeeded);
  return true;
}

void Borrower::end_attempt(std::span<Queued> calls, bool has_succeeded) {
  const auto& error = attempt_->error();
  const bool is_shared = std::ranges::count_if(calls, is_member) > 1;
  is_paused_ = error && !is_lasting(*error);
  for (Queued& each : calls) {
    if (!is_member(each)) continue;
    if (!has_succeeded) each.answer.reset();
    if (!has_succeeded) each.has_lost_attempt = true;
    each.has_lost_locks = !has_succeeded && !error && attempt_->takes_locks();
    if (!has_succeeded && !needs_locks(each) && !error) ++each.failed_looks;
    // A large shared attempt may have failed for lack of memory, so retry each call alone.
    if (error && is_shared && attempt_->bytes() > limits::register_round_bytes)
      each.is_alone = true;
    if (error && !is_paused_) {
      each.is_alone = true;
      if (!is_shared) each.refusal = error;
    }
    each.state = each.answer || each.refusal ? Queued::State::own : Queued::State::wanting;
    each.is_in_round = false;
  }
  // The locks with a decision are among the deliveries already. A lock that is still being taken
  // is removed when its answer comes.
  for (const auto& [partition_key, entry] : attempt_->read_set()) {
    if (!attempt_->takes_locks() || entry.record.empty()) continue;
    deliveries_.add({.partition_key = partition_key, .holder = attempt_->terms().holder});
  }
  attempt_.reset();
}

bool Borrower::may_begin(const TransactionMarks& marks) const {
  std::size_t undelivered = 0;
  for (const RegisterDecision& each : marks.decisions) {
    undelivered += each.partition_key.size() + each.writes.size();
  }
  return !is_paused_ && !marks.lock && undelivered <= limits::register_round_bytes;
}

bool Borrower::form_attempt(std::span<Queued> calls) {
  std::size_t members = 0;
  bool is_open = attempt_ && attempt_->fruitless_runs == 0 &&
                 attempt_->phase() <= TransactionAttempt::Phase::ready;
  for (Queued& each : calls) {
    const bool has_asked = each.is_in_round && !each.refusal && !each.needs.empty();
    if (each.state == Queued::State::own && has_asked) each.state = Queued::State::wanting;
    if (is_member(each)) ++members;
    if (is_member(each) && each.is_alone) is_open = false;
  }
  if (attempt_) give_way(calls);
  if (!attempt_ && may_begin(seen_)) begin_attempt(calls);
  for (Queued& each : calls) {
    if (!is_open || members >= limits::transaction_group) break;
    if (each.state != Queued::State::wanting || each.is_alone) continue;
    if ((needs_locks(each) && !attempt_->takes_locks()) || !attempt_->covers(each.needs)) continue;
    each.state = Queued::State::member;
    ++members;
  }
  if (!attempt_) return deliveries_.can_only_forget();
  return attempt_->phase() == TransactionAttempt::Phase::failed;
}

bool Borrower::is_ready_to_borrow(const Queued& each) const {
  return each.state == Queued::State::wanting &&
         (!each.stalled_ms ||
          time_between(seen_ms_, *each.stalled_ms) >= stretched(limits::transaction_stall_ms));
}

/// Ends an attempt that waits in vain for a register, if there are calls that do not need that one.
void Borrower::give_way(std::span<Queued> calls) {
  if (attempt_->phase() != TransactionAttempt::Phase::gathering || attempt_->is_lively(seen_ms_))
    return;
  const auto is_held_up = [this](const Queued& each) {
    if (is_member(each)) return !attempt_->waits_for(each.needs) && attempt_->fruitless_runs == 0;
    return is_ready_to_borrow(each) &&
           !(attempt_->covers(each.needs) && attempt_->waits_for(each.needs));
  };
  if (std::ranges::none_of(calls, is_held_up)) return;
  for (Queued& each : calls) {
    if (is_member(each) && !is_held_up(each)) each.stalled_ms = seen_ms_;
  }
  attempt_->fail();
}

void Borrower::begin_attempt(std::span<Queued> calls) {
  Needs needs;
  std::size_t members = 0;
  bool takes_locks = false;
  std::uint64_t priority = std::numeric_limits<std::uint64_t>::max();
  for (Queued& each : calls) {
    if (!is_ready_to_borrow(each)) continue;
    const bool fits = !each.is_alone && needs.size() + each.needs.size() < limits::transaction_keys;
    if (members > 0 && !fits) break;
    each.state = Queued::State::member;
    needs.insert(each.needs.begin(), each.needs.end());
    takes_locks = takes_locks || needs_locks(each);
    priority = std::min(priority, each.call.priority);
    if (++members == limits::transaction_group || each.is_alone) break;
  }
  if (members == 0) return;
  // If a home has two coordinators, settling one's locks also ends the other's attempt unless its
  // ticket is higher. With equal steps, they could end each other's attempts for ever.
  constexpr std::uint64_t longest_step = 8;
  last_ticket_ = std::max({last_ticket_, seen_.bar, seen_floor_}) + 1 +
                 hash64(home_, next_holder_) % longest_step;
  attempt_.emplace(RegisterLock{home_, next_holder_++, last_ticket_, priority}, takes_locks,
                   seen_ms_);
  attempt_->want(needs);
}

void Borrower::on_dropped(std::span<const Queued> calls) {
  const bool is_gathering = attempt_ && attempt_->phase() == TransactionAttempt::Phase::gathering;
  if (is_gathering && std::ranges::none_of(calls, is_member)) attempt_->fail();
}

void Borrower::send(Rpcs& out) {
  // Unlocking goes first, so that a new attempt does not meet the locks of the last one.
  deliveries_.send(out);
  if (attempt_) attempt_->send(out);
}

bool Borrower::on_answer(const Rpc& rpc, const Result<BytesView>& answer, std::uint64_t now_ms) {
  if (rpc.kind == Rpc::Kind::unlock) {
    deliveries_.on_answer(rpc, answer.has_value());
    return !attempt_ && deliveries_.can_only_forget();
  }
  const bool is_current = attempt_ && attempt_->terms().holder == rpc.holder;
  // No commit can name a lock whose answer has failed or is late.
  const bool is_used =
      is_current && answer && attempt_->phase() != TransactionAttempt::Phase::failed;
  if (rpc.kind == Rpc::Kind::lock && !is_used) {
    deliveries_.add({.partition_key = rpc.partition_key, .holder = rpc.holder});
  }
  if (!is_current) return false;
  const TransactionAttempt::Phase before = attempt_->phase();
  attempt_->on_answer(rpc, answer, now_ms);
  return attempt_->phase() != before;
}

bool Borrower::holds_back_writes(std::uint64_t now_ms) const {
  return attempt_ && !has_lent_ && attempt_->takes_locks() && attempt_->fruitless_runs >= 2 &&
         attempt_->is_lively(now_ms);
}

bool Borrower::is_at_work(std::uint64_t holder, std::uint64_t now_ms) const {
  return attempt_ && !has_lent_ && attempt_->terms().holder == holder &&
         attempt_->is_lively(now_ms);
}

// Only younger transactions are made to wait, so two homes never wait for each other.
std::uint64_t Borrower::oldest_waiting(std::span<const Queued> calls, const Draft& draft) const {
  std::uint64_t oldest = std::numeric_limits<std::uint64_t>::max();
  if (attempt_ && !has_lent_) {
    const bool counts = attempt_->takes_locks() && attempt_->is_lively(draft.now_ms());
    return counts ? attempt_->terms().priority : oldest;
  }
  if (!may_begin(draft.marks())) return oldest;
  for (const Queued& each : calls) {
    if (each.answer || each.needs.empty() || each.stalled_ms || !needs_locks(each)) continue;
    oldest = std::min(oldest, each.call.priority);
  }
  return oldest;
}

const RegisterLock* Borrower::locking_terms() const {
  return attempt_ && attempt_->takes_locks() ? &attempt_->terms() : nullptr;
}

void Borrower::describe(ByteWriter& writer) const {
  writer.varint(next_holder_);
  writer.varint(last_ticket_);
  writer.u8(is_paused_ ? 1 : 0);
  writer.u8(attempt_ ? 1 : 0);
  if (attempt_) attempt_->describe(writer);
  deliveries_.describe(writer);
}

}  // namespace coterie::registers
