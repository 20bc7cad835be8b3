#include "node/registers/transactions/borrower.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"
#include "base/planted.h"
#include "base/transaction_limits.h"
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

/// Returns true if another loan would end with this error as well.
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
  is_lending_ = loan_ && loan_->phase() == Loan::Phase::ready;
}

const Sights* Borrower::lend(const Draft& draft) const {
  if (!is_lending_) return nullptr;
  if (draft.marks().lock && !is_planted("locked home")) return nullptr;
  const bool is_barred = loan_->terms().ticket <= bar_of(draft.marks(), draft.floor());
  if (loan_->takes_locks() && is_barred && !is_planted("any ticket")) return nullptr;
  return &loan_->sights();
}

bool Borrower::commit(Draft& draft, const OtherDrafts& others, std::span<Queued> calls) {
  const bool is_guess = !others.needs().empty();
  auto decisions =
      is_guess ? std::vector<RegisterDecision>() : others.decisions(loan_->terms().holder);
  // A call that only reads has found expired records. It must not show them as absent unless they
  // are removed, because the next reader's clock may be behind.
  const bool lacks_locks = !loan_->takes_locks() && !decisions.empty();
  const bool is_outdated = others.spans_flush() && !is_planted("loan outlasts a flush");
  if (is_guess || lacks_locks || is_outdated) {
    for (Queued& each : calls) {
      if (!is_member(each)) continue;
      each.answer.reset();
      if (lacks_locks) each.failed_looks = limits::transaction_looks;
    }
    ++loan_->fruitless_runs;
    loan_->shown_ms = shown_ms(draft);
    is_guess && !is_outdated ? loan_->want(others.needs()) : loan_->fail();
    is_lending_ = false;
    return false;
  }
  has_lent_ = true;
  has_committed_ =
      loan_->takes_locks() && (draft.is_changed() || !decisions.empty() || loan_->was_proposed);
  if (!has_committed_) return true;
  TransactionMarks& marks = draft.change_marks();
  marks.bar = std::max(marks.bar, loan_->terms().ticket);
  std::ranges::move(decisions, std::back_inserter(marks.decisions));
  return true;
}

/// Returns true if the loan will not commit from now on. An earlier commit may have succeeded.
bool Borrower::is_lost(std::uint64_t bar, std::span<const Queued> calls) const {
  return loan_->phase() == Loan::Phase::failed || std::ranges::none_of(calls, is_member) ||
         (loan_->takes_locks() && loan_->terms().ticket <= bar);
}

bool Borrower::end_run(Draft& draft, std::span<const Queued> calls) {
  const bool is_in_doubt = loan_ && loan_->was_proposed;
  // The loan settles its own locks, as a stranger would.
  if (is_in_doubt && is_lost(bar_of(draft.marks(), draft.floor()), calls) &&
      draft.marks().bar < loan_->terms().ticket) {
    draft.change_marks().bar = loan_->terms().ticket;
  }
  // Forgetting is not worth a change of its own while another one is coming.
  if (draft.is_changed() || (!loan_ && deliveries_.can_only_forget())) deliveries_.forget(draft);
  seen_ = draft.marks();
  seen_floor_ = draft.floor();
  seen_ms_ = draft.now_ms();
  const auto is_new = [this](const RegisterDecision& each) { return !deliveries_.knows(each); };
  return is_in_doubt || std::ranges::any_of(seen_.decisions, is_new);
}

void Borrower::on_proposed() {
  if (has_committed_ && !is_planted("unsettled release")) loan_->was_proposed = true;
}

bool Borrower::end_round(std::span<Queued> calls) {
  deliveries_.on_round(seen_);
  if (!loan_) return false;
  if (has_lent_ && !loan_->takes_locks()) {
    loan_->recheck();
    if (loan_->phase() == Loan::Phase::rechecking) return false;
  }
  const bool has_succeeded = has_lent_ || loan_->phase() == Loan::Phase::confirmed;
  const bool is_settled = !loan_->was_proposed || seen_.bar >= loan_->terms().ticket;
  if (!has_succeeded && !(is_settled && is_lost(bar_of(seen_, seen_floor_), calls))) return false;
  end_loan(calls, has_succeeded);
  return true;
}

void Borrower::end_loan(std::span<Queued> calls, bool has_succeeded) {
  const auto& error = loan_->error();
  const bool is_shared = std::ranges::count_if(calls, is_member) > 1;
  is_paused_ = error && !is_lasting(*error);
  for (Queued& each : calls) {
    if (!is_member(each)) continue;
    if (!has_succeeded) each.answer.reset();
    if (!has_succeeded) each.has_lost_loan = true;
    each.has_lost_locks = !has_succeeded && !error && loan_->takes_locks();
    if (!has_succeeded && !needs_locks(each) && !error) ++each.failed_looks;
    // A large shared loan may have failed for lack of memory, so retry each call in its own loan.
    if (error && is_shared && loan_->bytes() > limits::register_round_bytes) each.is_alone = true;
    if (error && !is_paused_) {
      each.is_alone = true;
      if (!is_shared) each.refusal = error;
    }
    each.state = each.answer || each.refusal ? Queued::State::own : Queued::State::wanting;
    each.is_in_round = false;
  }
  // The locks with a decision are among the deliveries already. A lock that is still being taken
  // is removed when its answer comes.
  for (const auto& [partition_key, sight] : loan_->sights()) {
    if (!loan_->takes_locks() || sight.record.empty()) continue;
    deliveries_.add({.partition_key = partition_key, .holder = loan_->terms().holder});
  }
  loan_.reset();
}

bool Borrower::may_begin(const TransactionMarks& marks) const {
  std::size_t undelivered = 0;
  for (const RegisterDecision& each : marks.decisions) {
    undelivered += each.partition_key.size() + each.writes.size();
  }
  return !is_paused_ && !marks.lock && undelivered <= limits::register_round_bytes;
}

bool Borrower::form_loan(std::span<Queued> calls) {
  std::size_t members = 0;
  bool is_open = loan_ && loan_->fruitless_runs == 0 && loan_->phase() <= Loan::Phase::ready;
  for (Queued& each : calls) {
    const bool has_asked = each.is_in_round && !each.refusal && !each.needs.empty();
    if (each.state == Queued::State::own && has_asked) each.state = Queued::State::wanting;
    if (is_member(each)) ++members;
    if (is_member(each) && each.is_alone) is_open = false;
  }
  if (loan_) give_way(calls);
  if (!loan_ && may_begin(seen_)) begin_loan(calls);
  for (Queued& each : calls) {
    if (!is_open || members >= limits::transaction_group) break;
    if (each.state != Queued::State::wanting || each.is_alone) continue;
    if ((needs_locks(each) && !loan_->takes_locks()) || !loan_->covers(each.needs)) continue;
    each.state = Queued::State::member;
    ++members;
  }
  if (!loan_) return deliveries_.can_only_forget();
  return loan_->phase() == Loan::Phase::failed;
}

bool Borrower::is_ready_to_borrow(const Queued& each) const {
  return each.state == Queued::State::wanting &&
         (!each.stalled_ms ||
          time_between(seen_ms_, *each.stalled_ms) >= stretched(limits::transaction_stall_ms));
}

/// Ends a loan that waits in vain for a register, if there are calls that do not need that one.
void Borrower::give_way(std::span<Queued> calls) {
  if (loan_->phase() != Loan::Phase::gathering || loan_->is_lively(seen_ms_)) return;
  const auto is_held_up = [this](const Queued& each) {
    if (is_member(each)) return !loan_->waits_for(each.needs) && loan_->fruitless_runs == 0;
    return is_ready_to_borrow(each) && !(loan_->covers(each.needs) && loan_->waits_for(each.needs));
  };
  if (std::ranges::none_of(calls, is_held_up)) return;
  for (Queued& each : calls) {
    if (is_member(each) && !is_held_up(each)) each.stalled_ms = seen_ms_;
  }
  loan_->fail();
}

void Borrower::begin_loan(std::span<Queued> calls) {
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
  // If a home has two coordinators, settling one's locks also ends the other's loan unless its
  // ticket is higher. With equal steps, they could end each other's loans for ever.
  constexpr std::uint64_t longest_step = 8;
  last_ticket_ = std::max({last_ticket_, seen_.bar, seen_floor_}) + 1 +
                 hash64(home_, next_holder_) % longest_step;
  loan_.emplace(RegisterLock{home_, next_holder_++, last_ticket_, priority}, takes_locks, seen_ms_);
  loan_->want(needs);
}

void Borrower::on_dropped(std::span<const Queued> calls) {
  const bool is_gathering = loan_ && loan_->phase() == Loan::Phase::gathering;
  if (is_gathering && std::ranges::none_of(calls, is_member)) loan_->fail();
}

void Borrower::send(Errands& out) {
  // Unlocking goes first, so that a new loan does not meet the locks of the last one.
  deliveries_.send(out);
  if (loan_) loan_->send(out);
}

bool Borrower::on_answer(const Errand& errand, const Result<BytesView>& answer,
                         std::uint64_t now_ms) {
  if (errand.kind == Errand::Kind::unlock) {
    deliveries_.on_answer(errand, answer.has_value());
    return !loan_ && deliveries_.can_only_forget();
  }
  const bool is_current = loan_ && loan_->terms().holder == errand.holder;
  // No commit can name a lock whose answer has failed or is late.
  const bool is_used = is_current && answer && loan_->phase() != Loan::Phase::failed;
  if (errand.kind == Errand::Kind::lock && !is_used) {
    deliveries_.add({.partition_key = errand.partition_key, .holder = errand.holder});
  }
  if (!is_current) return false;
  const Loan::Phase before = loan_->phase();
  loan_->on_answer(errand, answer, now_ms);
  return loan_->phase() != before;
}

bool Borrower::holds_back_writes(std::uint64_t now_ms) const {
  return loan_ && !has_lent_ && loan_->takes_locks() && loan_->fruitless_runs >= 2 &&
         loan_->is_lively(now_ms);
}

bool Borrower::is_at_work(std::uint64_t holder, std::uint64_t now_ms) const {
  return loan_ && !has_lent_ && loan_->terms().holder == holder && loan_->is_lively(now_ms);
}

// Only younger transactions are made to wait, so two homes never wait for each other.
std::uint64_t Borrower::oldest_waiting(std::span<const Queued> calls, const Draft& draft) const {
  std::uint64_t oldest = std::numeric_limits<std::uint64_t>::max();
  if (loan_ && !has_lent_) {
    const bool counts = loan_->takes_locks() && loan_->is_lively(draft.now_ms());
    return counts ? loan_->terms().priority : oldest;
  }
  if (!may_begin(draft.marks())) return oldest;
  for (const Queued& each : calls) {
    if (each.answer || each.needs.empty() || each.stalled_ms || !needs_locks(each)) continue;
    oldest = std::min(oldest, each.call.priority);
  }
  return oldest;
}

const RegisterLock* Borrower::locking_terms() const {
  return loan_ && loan_->takes_locks() ? &loan_->terms() : nullptr;
}

void Borrower::describe(ByteWriter& writer) const {
  writer.varint(next_holder_);
  writer.varint(last_ticket_);
  writer.u8(is_paused_ ? 1 : 0);
  writer.u8(loan_ ? 1 : 0);
  if (loan_) loan_->describe(writer);
  deliveries_.describe(writer);
}

}  // namespace coterie::registers
