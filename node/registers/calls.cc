#include "node/registers/calls.h"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "node/registers/flush.h"
#include "node/registers/transactions/other_drafts.h"

namespace coterie::registers {
namespace {

using Role = Function::Role;
using State = Queued::State;

Role role_of(const Call& call) {
  return call.function == nullptr ? Role::plain : call.function->role;
}

/// Returns the error of a call's earlier run, if that run exceeded a limit at this revision. Such a
/// run takes long. If each phase of a round repeated it, a rival would always interrupt the round.
const Error* known_excess(const Draft& draft, const std::optional<Answer>& earlier) {
  const bool is_known = earlier && earlier->revision == draft.revision() && !earlier->result &&
                        earlier->result.error().code == ErrorCode::too_large;
  return is_known ? &earlier->result.error() : nullptr;
}

}  // namespace

std::optional<Result<Bytes>> run_function(Draft& draft, OtherDrafts& others, const Queued& each) {
  const Call& call = each.call;
  draft.set_revision_base(call.revision_base);
  draft.set_large_changes(call.has_large_changes);
  draft.set_contested(each.has_lost_attempt);
  const Error* known = each.refusal ? &*each.refusal : known_excess(draft, each.answer);
  draft.set_uses(call.uses);
  auto result =
      known != nullptr ? std::unexpected(*known) : call.function->run(draft, call.arguments);
  draft.set_uses(nullptr);
  const std::size_t kept_bytes = result && !call.only_reads ? result->size() : 0;
  if (auto fits = draft.check_change(kept_bytes); !fits) result = std::unexpected(fits.error());
  if (auto fits = others.check_change(); !fits) result = std::unexpected(fits.error());
  const bool is_guess = others.is_guessing();
  if (!result || draft.is_stuck() || (is_guess && each.state != State::member)) {
    draft.undo();
    others.undo();
  }
  // The RPCs of large changes alter a register without writing a record.
  const bool has_written =
      draft.has_written() || others.has_written() || role_of(call) == Role::passing;
  bool is_kept = !call.only_reads && (has_written || call.is_retry);
  if (is_planted("forgotten failure")) is_kept = is_kept && has_written;
  draft.finish();
  others.finish();
  if (is_guess) return std::nullopt;
  if (is_kept) draft.outcomes().remember(call.id, draft.revision(), result);
  return result;
}

namespace {

/// Returns the error for a call whose answer the register cannot remember. The client knows whether
/// its earlier attempts are in doubt, so the error speaks only about this attempt.
Error lack_of_room(const Call& call) {
  return {.code = call.was_proposed ? ErrorCode::unknown_outcome : ErrorCode::overloaded,
          .message =
              "this partition key must remember too many answers of the last minutes: too many "
              "clients change it at once, or were killed, or are too old to say that they end"};
}

/// Executes a call. For a retry of a change that was already executed, returns the saved result.
/// Returns nullopt if the function is needed but `may_run` is false, or if it has missed something.
std::optional<Answer> run_once(Draft& draft, OtherDrafts& others, const Queued& each,
                               bool may_run) {
  const Call& call = each.call;
  Answer answer{.request = call.request};
  Outcomes& outcomes = draft.outcomes();
  if (call.function != nullptr && call.function->ends_caller) {
    outcomes.end(call.id.high);
    return Answer{call.request, draft.revision(), call.function->run(draft, call.arguments)};
  }
  if (!call.only_reads) {
    if (auto known = outcomes.find(call.id)) {
      return Answer{call.request, known->revision, std::move(known->result)};
    }
    outcomes.forget(call.id.high, call.answered_through);
    outcomes.make_room(call.id);
  }
  if (!call.only_reads && outcomes.is_answered(call.id)) {
    answer.result = fail(ErrorCode::closed, "the client has had an answer to this call");
  } else if (!call.only_reads && !outcomes.has_room(call.id)) {
    answer.result = std::unexpected(lack_of_room(call));
    answer.is_refused = true;
  } else if (call.function != nullptr) {
    auto result = may_run ? run_function(draft, others, each) : std::nullopt;
    if (!result) return std::nullopt;
    answer.result = *std::move(result);
  }
  answer.revision = draft.revision();
  return answer;
}

/// Returns the rank of a transaction. A lower rank is older, and wins.
std::pair<std::uint64_t, std::uint64_t> age_of(const RegisterLock& lock) {
  return {lock.priority, lock.holder};
}

bool waits_as(const Queued& each, Role role) {
  return each.is_in_round && each.state == State::own && role_of(each.call) == role;
}

}  // namespace

/// The state of one run().
struct Calls::Run {
  Draft& draft;
  std::size_t answer_bytes = 0;
  bool has_answers = false;
  bool must_propose = false;

  void execute(Queued& each, OtherDrafts& others, bool may_run) {
    auto answer = run_once(draft, others, each, may_run);
    // If the call lacked a page, its answer means nothing.
    each.answer = draft.is_stuck() ? std::nullopt : std::move(answer);
    if (!each.answer) return;
    has_answers = true;
    if (each.call.was_sent_again && !each.call.only_reads) draft.outcomes().pin(each.call.id.high);
    if (each.answer->result) answer_bytes += each.answer->result->size();
  }

  /// Limits how much one Paxos round changes, because all changed pages travel inside the
  /// register's record. Above the limit, further writes wait for the next round. Reads can change
  /// pages too, by removing expired records, so they also wait if this round has already changed
  /// the register.
  [[nodiscard]] bool is_full_for(const Call& call) {
    const bool holds_too_much = draft.pages().held_bytes() > limits::register_round_bytes &&
                                (!call.only_reads || draft.is_changed());
    must_propose = must_propose || holds_too_much;
    const std::size_t memory = draft.pages().work_bytes() + answer_bytes;
    return holds_too_much || (has_answers && memory > limits::register_change_bytes);
  }
};

void Calls::add(Call call) {
  calls_.push_back({.call = std::move(call)});
  is_due_ = true;
  is_last_run_current_ = false;
}

bool Calls::drop(RequestNumber request) {
  const auto at = std::ranges::find(calls_, request, [](auto& each) { return each.call.request; });
  if (at == calls_.end()) return false;
  const bool may_have_run = at->call.is_retry;
  is_due_ = is_due_ || at->state == State::member;
  is_last_run_current_ = false;
  calls_.erase(at);
  borrower_.on_dropped(calls_);
  return may_have_run;
}

const Call* Calls::find(RequestNumber request) const {
  const auto at = std::ranges::find(calls_, request, [](auto& each) { return each.call.request; });
  return at == calls_.end() ? nullptr : &at->call;
}

std::vector<RequestNumber> Calls::losers() const {
  std::vector<RequestNumber> requests;
  for (const Queued& each : calls_) {
    if (each.has_lost_locks && !each.answer) requests.push_back(each.call.request);
  }
  return requests;
}

bool Calls::is_finished() const {
  return calls_.empty() && borrower_.is_finished() && unsent_.empty() && rpcs_in_flight_ == 0;
}

std::uint64_t Calls::default_time_to_live_ms() const {
  for (const Queued& each : calls_ | std::views::reverse) {
    if (!each.call.only_reads) return each.call.default_time_to_live_ms;
  }
  return 0;
}

void Calls::begin_round() {
  is_in_round_ = has_work();
  is_due_ = false;
  for (Queued& each : calls_) each.is_in_round = true;
  borrower_.begin_round();
}

// The order of the steps keeps anybody from starving. When a lock goes, all who have waited for it
// run before the next transaction takes it. A commit that is ready comes before its settlement.
Calls::Next Calls::run(Draft& draft) {
  Run run{.draft = draft};
  is_last_run_current_ = true;
  borrower_.begin_run();
  run_passing(run);
  catch_up_with_flushes(draft, calls_);
  is_cut_ = run.must_propose = draft.is_flushing();
  if (!run_members(run)) return Next::again;
  run_plain(run);
  run_settling(run);
  run_locking(run);
  const bool must_confirm = borrower_.end_run(draft, calls_);
  if (run.must_propose || draft.is_changed()) return Next::propose;
  const bool is_unsure = doubts_lock_ && draft.marks().lock;
  return run.has_answers || must_confirm || is_unsure ? Next::confirm : Next::end;
}

void Calls::run_own(Run& run, Queued& each, bool may_run) {
  static const ReadSet none;
  if (run.draft.is_stuck()) return;
  OtherDrafts others(run.draft, borrower_.home(), none);
  run.execute(each, others, may_run);
  each.needs = others.take_needs();
}

void Calls::run_passing(Run& run) {
  for (Queued& each : calls_) {
    if (waits_as(each, Role::passing)) run_own(run, each, true);
  }
}

/// Runs the calls of a transaction attempt that is ready. Returns false if they have spoiled the
/// draft.
bool Calls::run_members(Run& run) {
  const ReadSet* read_set = borrower_.lend(run.draft);
  if (read_set == nullptr || run.draft.is_stuck()) return true;
  OtherDrafts others(run.draft, borrower_.home(), *read_set);
  bool has_run = false;
  for (Queued& each : calls_) {
    if (each.state != State::member) continue;
    is_cut_ = is_cut_ || run.is_full_for(each.call) ||
              others.finished_bytes() > limits::register_round_bytes;
    if (is_cut_) {
      each.answer.reset();
      continue;
    }
    run.draft.set_shown_ms(borrower_.shown_ms(run.draft));
    run.execute(each, others, true);
    run.draft.set_shown_ms(run.draft.now_ms());
    // NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): ~OtherDrafts() clears the pointer
    if (run.draft.is_stuck()) return true;
    has_run = true;
  }
  // NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): ~OtherDrafts() clears the pointer
  return !has_run || borrower_.commit(run.draft, others, calls_);
}

void Calls::run_plain(Run& run) {
  const bool is_locked = run.draft.marks().lock.has_value();
  const bool holds_writes = borrower_.holds_back_writes(run.draft.now_ms());
  for (Queued& each : calls_) {
    if (!waits_as(each, Role::plain)) continue;
    const Call& call = each.call;
    run.must_propose = run.must_propose || call.repairs;
    is_cut_ = is_cut_ || run.is_full_for(call);
    if (is_cut_) {
      each.answer.reset();
      each.needs.clear();
      continue;
    }
    bool may_run = !is_locked && (call.only_reads || !holds_writes);
    if (is_planted("reads pass locks")) may_run = may_run || call.only_reads;
    run_own(run, each, may_run);
  }
}

void Calls::run_settling(Run& run) {
  for (Queued& each : calls_) {
    if (!waits_as(each, Role::settling)) continue;
    const auto doubt = read_doubt(each.call.arguments);
    if (doubt && !doubt->is_urgent && borrower_.is_at_work(doubt->holder, run.draft.now_ms())) {
      each.answer = {.request = each.call.request, .result = Bytes()};
    } else {
      run_own(run, each, true);
    }
  }
}

/// Gives the lock to the oldest transaction that asks for it, unless an older one waits here.
void Calls::run_locking(Run& run) {
  std::vector<std::pair<RegisterLock, Queued*>> askers;
  for (Queued& each : calls_) {
    if (!waits_as(each, Role::locking)) continue;
    askers.emplace_back(read_lock(each.call.arguments).value_or(RegisterLock{}), &each);
  }
  if (askers.empty()) return;
  std::ranges::stable_sort(askers, {}, [](const auto& asker) { return age_of(asker.first); });
  const std::uint64_t rival = borrower_.oldest_waiting(calls_, run.draft);
  for (const auto& [terms, each] : askers) {
    const auto& lock = run.draft.marks().lock;
    const bool is_free = terms.priority <= rival && !run.draft.is_flushing();
    run_own(run, *each, lock ? lock->holder == terms.holder : is_free);
  }
}

void Calls::on_proposed() {
  borrower_.on_proposed();
  for (Queued& each : calls_) {
    if (each.call.only_reads || !each.answer || each.answer->is_refused) continue;
    each.call.is_retry = true;
    each.call.was_proposed = true;
  }
}

std::vector<Answer> Calls::end_round() {
  is_in_round_ = false;
  doubts_lock_ = false;
  const bool has_ended_attempt = borrower_.end_round(calls_);
  bool has_repaired = false;
  std::vector<Answer> answers;
  std::erase_if(calls_, [&](Queued& each) {
    if (each.state != State::own || !each.answer) return false;
    has_repaired = has_repaired || each.call.repairs;
    answers.push_back(*std::move(each.answer));
    return true;
  });
  is_due_ = is_due_ || is_cut_ || has_ended_attempt;
  if (borrower_.form_attempt(calls_)) is_due_ = true;
  const auto& lock = borrower_.seen().lock;
  if (lock && (has_repaired || !calls_.empty())) meet_lock(*lock);
  return answers;
}

void Calls::meet_lock(const RegisterLock& lock) {
  const RegisterLock* own = borrower_.locking_terms();
  bool is_urgent = own != nullptr && age_of(*own) < age_of(lock);
  for (const Queued& each : calls_) {
    if (role_of(each.call) != Role::locking) continue;
    const auto terms = read_lock(each.call.arguments);
    is_urgent = is_urgent || (terms && age_of(*terms) < age_of(lock));
  }
  settler_.meet(borrower_.home(), lock, is_urgent, borrower_.seen_ms(), unsent_);
}

Rpcs Calls::take_rpcs() {
  borrower_.send(unsent_);
  rpcs_in_flight_ += unsent_.size();
  return std::exchange(unsent_, {});
}

void Calls::on_rpc(const Rpc& rpc, const Result<BytesView>& answer, std::uint64_t now_ms) {
  --rpcs_in_flight_;
  is_last_run_current_ = false;
  if (rpc.kind != Rpc::Kind::settle) {
    if (borrower_.on_answer(rpc, answer, now_ms)) is_due_ = true;
  } else if (answer && !answer->empty()) {
    settler_.on_settled(rpc.holder);
    add({.function = &function_of(Rpc::Kind::unlock),
         .arguments = Bytes(*answer),
         .only_reads = true});
  } else {
    settler_.on_put_off(rpc.holder, now_ms);
  }
}

void Calls::look_again() {
  if (calls_.empty()) return;
  is_due_ = true;
  is_last_run_current_ = false;
  doubts_lock_ = true;
  borrower_.resume();
}

void Calls::describe(ByteWriter& writer) const {
  writer.varint(calls_.size());
  for (const Queued& each : calls_) {
    writer.varint(each.call.request);
    writer.u8(each.call.is_retry ? 1 : 0);
    writer.u8(each.is_in_round && is_in_round_ ? 1 : 0);
    writer.u8(std::to_underlying(each.state));
    writer.varint(each.failed_looks);
    writer.varint(each.stalled_ms.value_or(0));
    writer.varint(each.came_under.value_or(0));
  }
  writer.u8(has_work() ? 1 : 0);
  writer.u8(doubts_lock_ ? 1 : 0);
  borrower_.describe(writer);
  settler_.describe(writer);
}

}  // namespace coterie::registers
