#include "node/replica/attempts.h"

#include <algorithm>
#include <string>

#include "base/limits.h"
#include "base/planted.h"
#include "storage/records/attempt_traces.h"

namespace coterie::replica {
namespace {

/// The clock of one node may be ahead, and that of another behind.
constexpr auto clocks_apart_ms = static_cast<std::uint64_t>((2 * limits::max_clock_skew).count());

bool is_far_ahead(Timestamp timestamp, WallTime now) {
  return timestamp.wall_ms() >
         static_cast<std::uint64_t>(now.time_since_epoch().count()) + clocks_apart_ms;
}

bool is_well_formed(const MintRequest& request) {
  const WriteName& name = request.name;
  return name.stamp < trace_bit && name.stamp % stamp_step == 0 &&
         name.repetition <= repetitions_most && request.repeats_after_ms < trace_bit >> 16 &&
         (name.lane == 0) == (request.resolver == Resolver::lww) &&
         (name.repetition == 0 || request.repeats_after_ms != 0);
}

Result<Attempt> judge_first(const Record& before, const MintRequest& request) {
  const WriteName& name = request.name;
  if (name.lane != 0 && before.context.covers(trace_before(name)) &&
      !is_planted("first attempt after repetition")) {
    return fail(ErrorCode::expired, "a later attempt has come first; this one was not executed");
  }
  const bool is_crowded = name.lane != 0 && before.context.size() >= limits::traces_a_record &&
                          before.context.sequence(trace_of_first(name).actor) == 0;
  if (is_crowded || is_far_ahead({name.stamp}, request.now)) {
    return fail(ErrorCode::refused,
                "the stamp is far ahead, or the key has too many writers; send the put without a "
                "stamp",
                ErrorReason::not_repeatable);
  }
  return Attempt::first;
}

/// Under last write wins, a repetition keeps the time of its request. So it loses against each
/// write that has replaced its first attempt.
Result<Attempt> judge_against(const Sibling& winner, const MintRequest& request) {
  if (winner.request.high == request.id.high) return Attempt::done;
  // The winner may also be an earlier write, which a clock that is ahead has stamped.
  const bool is_near = winner.timestamp.wall_ms() <= (request.name.stamp >> 16) + clocks_apart_ms;
  if ((is_near && request.name.is_rough) || is_far_ahead(winner.timestamp, request.now)) {
    return std::unexpected(cannot_repeat("the key has a value that may be older or newer"));
  }
  return Attempt::done;
}

Result<Attempt> judge_repetition(const Record& before, const MintRequest& request,
                                 Timestamp repeated_at) {
  const WriteName& name = request.name;
  if (name.lane != 0) {
    if (before.context.covers(dot_of_attempt(id_of_repetition(name)))) return Attempt::done;
    // A purge may have trimmed the trace.
    const auto is_first = [&](const Sibling& each) { return each.request.high == request.id.high; };
    if (std::ranges::any_of(before.siblings, is_first)) return Attempt::done;
  } else if (!before.siblings.empty() && greatest_timestamp(before) >= repeated_at) {
    return judge_against(before.siblings.front(), request);
  }
  if (request.forgotten.value >= name.stamp && !is_planted("repetition after purge")) {
    // A copy that has just started may be the only one in doubt, so the sender asks the others.
    Error error = cannot_repeat("a purge may have erased its traces");
    error.code = ErrorCode::unsure;
    return std::unexpected(error);
  }
  if (is_far_ahead({name.stamp}, request.now)) {
    return std::unexpected(cannot_repeat("its sender's clock is ahead"));
  }
  return Attempt::repetition;
}

}  // namespace

Error cannot_repeat(const char* why) {
  return {.code = ErrorCode::unknown_outcome,
          .message = std::string("the write may have been executed, and cannot be repeated "
                                 "safely, because ") +
                     why + "; read the key",
          .reason = ErrorReason::not_repeatable};
}

Result<Attempt> judge_attempt(const Record& before, const MintRequest& request,
                              Timestamp repeated_at) {
  if (request.must_not_run) {
    return std::unexpected(cannot_repeat("this node does not remember its first attempt"));
  }
  if (request.name.stamp == 0) return Attempt::plain;
  if (!is_well_formed(request)) {
    return fail(ErrorCode::invalid_argument, "the put's stamp, lane or repetition is malformed");
  }
  if (request.name.repetition != 0) return judge_repetition(before, request, repeated_at);
  return request.repeats_after_ms == 0 ? judge_first(before, request) : Attempt::replacement;
}

RequestId stored_id(Attempt attempt, const MintRequest& request) {
  const bool is_in_lane = attempt == Attempt::repetition && request.name.lane != 0;
  return is_in_lane ? id_of_repetition(request.name) : request.id;
}

void add_traces(VersionVector& context, Attempt attempt, const MintRequest& request) {
  if (attempt == Attempt::plain) return;
  if (attempt != Attempt::first && !is_planted("no trace of the window")) {
    context.add(window_trace(request.repeats_after_ms));
  }
  if (request.name.lane == 0) return;
  if (attempt == Attempt::first && !is_planted("first attempt without trace")) {
    context.add(trace_of_first(request.name));
  }
  if (attempt == Attempt::repetition) context.add(trace_before(request.name));
  if (attempt == Attempt::replacement) cover_attempts(context, request.name);
}

void add_traces_for_writer(VersionVector& seen, Attempt attempt, const MintRequest& request) {
  if (attempt != Attempt::repetition && attempt != Attempt::done) return;
  // `seen` may be the client's own context, and so be full. The traces take up to three entries.
  if (seen.size() + 3 > limits::context_actors) return;
  seen.add(window_trace(request.repeats_after_ms));
  if (request.name.lane != 0) cover_attempts(seen, request.name);
}

}  // namespace coterie::replica
