#include "node/replica/merging_mint.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "storage/merging/changes.h"
#include "storage/merging/elements.h"
#include "storage/records/attempt_traces.h"
#include "storage/records/versions.h"

namespace coterie::replica {
namespace {

Result<merging::Change> change_of(const MintRequest& request) {
  if (request.is_change) return merging::decode_change(request.value);
  const auto verb = request.is_delete ? merging::Verb::remove_key : merging::Verb::set_text;
  return merging::Change{.operations = {{.verb = verb, .text = request.value}},
                         .only_seen = request.is_delete};
}

std::uint64_t now_ms_of(const MintRequest& request) {
  return static_cast<std::uint64_t>(request.now.time_since_epoch().count());
}

/// Returns 0 if the request asks for no expiry.
std::uint64_t asked_expiry_of(const MintRequest& request) {
  if (request.is_delete) return 0;
  if (request.key_expires_ms != 0 || request.time_to_live_ms == 0) return request.key_expires_ms;
  return now_ms_of(request) + request.time_to_live_ms;
}

/// Refuses to change a key that has expired only by a clock that may be wrong, because the change
/// would erase the key's value. An expiry that this run has stamped rests on the same clock.
Result<void> check_expiry(const PartitionCopy& copy, const Record& record,
                          const MintRequest& request) {
  if (request.trusted_until >= request.now) return {};
  const std::uint64_t end_ms = merging::Draft(record).expires_ms();
  const auto is_own = [&](const Sibling& sibling) {
    return sibling.expires_ms == end_ms && sibling.dot.actor == copy.actor();
  };
  if (std::cmp_less_equal(end_ms, request.trusted_until.time_since_epoch().count()) ||
      std::cmp_greater(end_ms, request.now.time_since_epoch().count()) ||
      std::ranges::any_of(record.siblings, is_own)) {
    return {};
  }
  return fail(ErrorCode::unavailable,
              "this node has not read a majority of the clocks since its start, so it cannot tell "
              "whether the key has expired; use another node, or try again later");
}

/// Adds the traces of this attempt, and those of the repetitions whose text it has dropped.
void add_traces_of_change(Record& after, const Record& before, const MintRequest& request,
                          Attempt attempt, Timestamp timestamp) {
  // A first attempt that has changed nothing leaves the write to its repetition.
  if (attempt != Attempt::first || after.siblings != before.siblings) {
    add_traces(after.context, attempt, request);
  }
  const RequestId own = stored_id(attempt, request);
  if (attempt == Attempt::repetition) {
    // The copy of another write's expiry must stay if the first attempt returns.
    for (Sibling& sibling : after.siblings) {
      if (sibling.request == own && sibling.timestamp != timestamp) sibling.request = {};
    }
  }
  if (count_traces(before.context) == 0) return;
  for (const Sibling& old : before.siblings) {
    const bool is_replaced_by_own = attempt == Attempt::repetition && old.request.high == own.high;
    if (old.request.is_zero() || is_replaced_by_own ||
        merging::element_of(old).kind != merging::ElementKind::text ||
        std::ranges::binary_search(after.siblings, old.dot, {}, &Sibling::dot)) {
      continue;
    }
    cover_attempts_of(after.context, before, old);
  }
}

}  // namespace

Result<Minted> mint_change(PartitionCopy& copy, BytesView key, const Record& before,
                           const MintRequest& request, Attempt attempt, Timestamp timestamp) {
  const auto change = change_of(request);
  if (!change) return std::unexpected(change.error());
  const auto context = decode_context(key, request.context);
  if (!context) return std::unexpected(context.error());
  const bool is_repeatable = merging::is_repeatable(*change);
  if ((request.repeats_after_ms != 0 || attempt != Attempt::plain) && !is_repeatable) {
    return fail(ErrorCode::invalid_argument,
                "this change cannot replace an earlier attempt; send it with is_retry instead");
  }
  if (auto known = check_expiry(copy, before, request); !known)
    return std::unexpected(known.error());
  const Dot first = copy.next_dot();
  if (auto fits = admits_remove(before, {}, first); !fits) return std::unexpected(fits.error());
  merging::Draft draft(
      before, {.first = first,
               .timestamp = timestamp,
               .request = is_repeatable ? stored_id(attempt, request) : RequestId{},
               .is_repetition =
                   request.repeats_after_ms != 0 && request.id.low > 1 && attempt != Attempt::done,
               .ends_own_chains = true});
  const bool is_plain_put = !request.is_change && !request.is_delete;
  auto outcomes = merging::run(draft, *change,
                               {.now_ms = now_ms_of(request),
                                .seen = context->seen,
                                .expires_ms = asked_expiry_of(request),
                                .default_time_to_live_ms = request.default_time_to_live_ms,
                                .replaces_expiry = is_plain_put});
  if (!outcomes) {
    return std::unexpected(attempt == Attempt::done ? cannot_repeat("the key has changed since")
                                                    : outcomes.error());
  }
  // A change that is done has only run for its outcomes.
  const Dot last = attempt == Attempt::done ? first : draft.last_dot();
  while (copy.last_sequence() < last.sequence) (void)copy.next_dot();
  Record after = attempt == Attempt::done ? remove(before, {}, first) : draft.record();
  add_traces_of_change(after, before, request, attempt, timestamp);
  if (is_planted("context joined")) after.context.join(context->seen);
  Minted minted{.dot = last,
                .timestamp = timestamp,
                .siblings = static_cast<std::uint16_t>(draft.type() ? 1 : 0)};
  minted.set_record(key, after, Resolver::merge);
  if (request.is_change) {
    minted.outcomes = *std::move(outcomes);
  } else {
    ClientContext next = context_after(after, *context, last, timestamp, Resolver::merge);
    add_traces_for_writer(next.seen, attempt, request);
    name_write(next.seen, last);
    minted.context = encode_context(key, next);
  }
  return minted;
}

Result<Minted> restore_value(BytesView key, const Record& before, BytesView value,
                             const wire::RestoredSibling& origin) {
  auto operations = merging::operations_for(origin.type, value);
  if (!operations) return fail(ErrorCode::invalid_argument, operations.error().message);
  const Record none{};
  merging::Draft draft(none, {.first = {.actor = ActorId{origin.index + 1U}, .sequence = 1},
                              .timestamp = origin.timestamp});
  const auto done = merging::run(draft, {.operations = *std::move(operations)},
                                 {.expires_ms = origin.expires_ms, .has_limits = false});
  if (!done) return std::unexpected(done.error());
  Minted minted{.dot = draft.last_dot(), .timestamp = origin.timestamp, .siblings = 1};
  minted.set_record(key, sync(before, draft.record(), Resolver::merge), Resolver::merge);
  return minted;
}

}  // namespace coterie::replica
