#include "node/registers/calls.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/limits.h"

namespace coterie::registers {
namespace {

/// Returns the error of a call's earlier run, if that run exceeded a limit at this revision. Such a
/// run takes long. If each phase of a round repeated it, a rival would always interrupt the round.
const Error* known_excess(const Draft& draft, const Answer* earlier) {
  const bool is_known = earlier != nullptr && earlier->revision == draft.revision() &&
                        !earlier->result && earlier->result.error().code == ErrorCode::too_large;
  return is_known ? &earlier->result.error() : nullptr;
}

Result<Bytes> run_function(Draft& draft, const Call& call, const Answer* earlier) {
  draft.set_revision_base(call.revision_base);
  const Error* excess = known_excess(draft, earlier);
  auto result =
      excess != nullptr ? std::unexpected(*excess) : call.function->run(draft, call.arguments);
  const std::size_t kept_bytes = result && !call.only_reads ? result->size() : 0;
  if (auto fits = draft.check_change(kept_bytes); !fits) result = std::unexpected(fits.error());
  if (!result || draft.is_stuck()) draft.undo();
  bool is_kept = !call.only_reads && (draft.has_written() || call.is_retry);
#ifdef COTERIE_PLANT_FORGOTTEN_FAILURE  // a bug planted on purpose, which a test must find
  is_kept = is_kept && draft.has_written();
#endif
  draft.finish();
  if (is_kept) draft.outcomes().remember(call.id, draft.revision(), result);
  return result;
}

/// Returns the error for a call whose answer the register cannot remember. The client knows whether
/// its earlier attempts are in doubt, so the error speaks only about this attempt.
Error lack_of_room(const Call& call) {
  return {.code = call.was_proposed ? ErrorCode::unknown_outcome : ErrorCode::overloaded,
          .message =
              "this partition key must remember too many answers of the last minutes: too many "
              "clients change it at once, or were killed, or are too old to say that they end"};
}

/// Executes a call. For a retry of a change that was already executed, returns the saved result.
/// `earlier` is the call's answer in the last run of the round, or null.
Answer run_once(Draft& draft, const Call& call, const Answer* earlier) {
  Answer answer{.request = call.request};
  Outcomes& outcomes = draft.outcomes();
  if (call.function != nullptr && call.function->name == goodbye_function) {
    outcomes.end(call.id.high);
    return {call.request, draft.revision(), call.function->run(draft, call.arguments)};
  }
  if (!call.only_reads) {
    if (auto known = outcomes.find(call.id)) {
      return {call.request, known->revision, std::move(known->result)};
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
    answer.result = run_function(draft, call, earlier);
  }
  answer.revision = draft.revision();
  return answer;
}

}  // namespace

bool Calls::drop(RequestNumber request) {
  const auto at = std::ranges::find(calls_, request, &Call::request);
  if (at == calls_.end()) return false;
  const bool may_have_run = at->is_retry;
  if (static_cast<std::size_t>(at - calls_.begin()) < in_round_) --in_round_;
  calls_.erase(at);
  std::erase_if(answers_, [request](const Answer& answer) { return answer.request == request; });
  return may_have_run;
}

std::uint64_t Calls::default_time_to_live_ms() const {
  const auto newest = std::ranges::find(calls_.rbegin(), calls_.rend(), false, &Call::only_reads);
  return newest == calls_.rend() ? 0 : newest->default_time_to_live_ms;
}

bool Calls::run(Draft& draft) {
  const std::vector<Answer> before = std::exchange(answers_, {});
  bool must_propose = false;
  std::size_t answer_bytes = 0;
  for (std::size_t i = 0; i < in_round_ && !draft.is_stuck(); ++i) {
    const Call& call = calls_[i];
    // Limit how much one Paxos round changes, because all changed pages travel inside the
    // register's record. Above the limit, further writes wait for the next round. Reads can change
    // pages too, by removing expired records, so they also wait if this round has already changed
    // the register.
    const bool holds_too_much = draft.pages().held_bytes() > limits::register_round_bytes &&
                                (!call.only_reads || draft.is_changed());
    must_propose = must_propose || holds_too_much || call.repairs;
    const std::size_t memory = draft.pages().work_bytes() + answer_bytes;
    if (holds_too_much || (i > 0 && memory > limits::register_change_bytes)) {
      in_round_ = i;
      break;
    }
    const bool has_run = i < before.size() && before[i].request == call.request;
    answers_.push_back(run_once(draft, call, has_run ? &before[i] : nullptr));
    if (call.was_sent_again && !call.only_reads) draft.outcomes().pin(call.id.high);
    if (answers_.back().result) answer_bytes += answers_.back().result->size();
    if (draft.is_stuck()) answers_.pop_back();  // it lacked a page, so it means nothing
  }
  return must_propose || draft.is_changed();
}

void Calls::on_proposed() {
  for (std::size_t i = 0; i < in_round_; ++i) {
    Call& call = calls_[i];
    if (call.only_reads || answers_[i].is_refused) continue;
    call.is_retry = true;
    call.was_proposed = true;
  }
}

std::vector<Answer> Calls::end_round() {
  calls_.erase(calls_.begin(), calls_.begin() + static_cast<std::ptrdiff_t>(in_round_));
  in_round_ = 0;
  return std::exchange(answers_, {});
}

void Calls::describe(ByteWriter& writer) const {
  writer.varint(calls_.size());
  for (const Call& call : calls_) {
    writer.varint(call.request);
    writer.u8(call.is_retry ? 1 : 0);
  }
  writer.varint(in_round_);
}

}  // namespace coterie::registers
