#include "node/replica/mint.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/planted.h"
#include "base/wire/backup.h"
#include "base/wire/exact_context.h"
#include "base/wire/write_window.h"
#include "node/replica/attempts.h"
#include "node/replica/merging_mint.h"
#include "node/replica/precheck.h"
#include "node/replica/purge.h"
#include "storage/counts/weight.h"
#include "storage/records/aliases.h"
#include "storage/records/attempt_traces.h"
#include "storage/records/versions.h"

namespace coterie::replica {

namespace {

/// With last write wins, an exact delete gets the timestamp of the value plus 1. Other writes add
/// more than this gap, so they win even if their clock is behind.
constexpr std::uint64_t room_for_exact_deletes = 16;

std::uint16_t count_of(const Record& record) {
  return static_cast<std::uint16_t>(std::min<std::size_t>(record.siblings.size(), UINT16_MAX));
}

Minted known(BytesView key, const Record& record, const ClientContext& seen, const Sibling& sibling,
             Resolver resolver) {
  const std::uint64_t version = digest(record);
  return {.context = encode_context(
              key, context_after_retry(record, seen, sibling.dot, sibling.timestamp, resolver)),
          .dot = sibling.dot,
          .timestamp = sibling.timestamp,
          .digest = version,
          .new_leaf_hash = leaf_hash(key, version),
          .siblings = count_of(record),
          .is_known = true};
}

Result<Record> apply(const Record& before, const ClientContext& context, const MintRequest& request,
                     Attempt attempt, const Dot& dot, Timestamp timestamp) {
  if (attempt == Attempt::done) return remove(before, {}, dot);
  if (request.is_delete && request.resolver == Resolver::siblings) {
    const Result<void> admitted = admits_remove(before, context.seen, dot);
    if (!admitted) return std::unexpected(admitted.error());
    return remove(before, context.seen, dot);
  }
  const Sibling write{.dot = dot,
                      .timestamp = timestamp,
                      .expires_ms = request.expires_ms,
                      .request = stored_id(attempt, request),
                      .is_delete = request.is_delete,
                      .value = request.is_delete ? BytesView{} : request.value};
  const Result<void> admitted = admits_put(before, context.seen, write, request.resolver);
  if (!admitted && !is_planted("lww loser")) return std::unexpected(admitted.error());
  return put(before, context.seen, write, request.resolver);
}

/// Returns the alias for a put that leaves siblings. Other writes need none.
std::optional<ActorId> alias_for(const PartitionCopy& copy, const Record& before,
                                 const VersionVector& seen, const MintRequest& request) {
  const auto is_seen = [&seen](const Sibling& sibling) { return overwrites(seen, sibling); };
  if (request.resolver != Resolver::siblings || request.is_delete ||
      std::ranges::all_of(before.siblings, is_seen)) {
    return std::nullopt;
  }
  return free_alias(before, seen, copy.actor());
}

/// The part of mint() for buckets that do not merge.
Result<Minted> mint_value(PartitionCopy& copy, BytesView key, const Record& before,
                          const ClientContext& context, const MintRequest& request, Attempt attempt,
                          Timestamp timestamp) {
  const std::optional<ActorId> alias =
      attempt == Attempt::done ? std::nullopt : alias_for(copy, before, context.seen, request);
  const Dot dot{.actor = alias.value_or(copy.actor()), .sequence = copy.next_dot().sequence};
  if (highest_of_aliases(context.seen, copy.actor()) >= dot.sequence) {
    return std::unexpected(invented_context());
  }
  Result<Record> after = apply(before, context, request, attempt, dot, timestamp);
  if (!after) return std::unexpected(after.error());
  add_traces(after->context, attempt, request);
  ClientContext next = context_after(*after, context, dot, timestamp);
  if (alias) next.seen.add(dot);
  add_traces_for_writer(next.seen, attempt, request);
  name_write(next.seen, dot);
  Minted minted{.context = encode_context(key, next),
                .dot = dot,
                .timestamp = timestamp,
                .siblings = count_of(*after)};
  minted.set_record(key, *after, request.resolver);
  return minted;
}

/// Returns the versions that the put replaces: those that its client has seen, and its own earlier
/// attempts. These may be on an owner that is away.
Result<ClientContext> replaced_by(const MintRequest& request, BytesView key) {
  Result<ClientContext> context = decode_context(key, request.context);
  if (!context) return context;
  forget_named_writes(context->seen);
  // The client has seen a repetition, whose first attempt may still lie somewhere.
  context->greatest = std::max(context->greatest, end_of_windows(context->seen));
  if (request.repeats_after_ms == 0 || request.name.repetition != 0) return context;
  if (request.repeats_after_ms >= limits::timestamp_most >> 16 || request.id.low > sequence_most) {
    return fail(ErrorCode::invalid_argument,
                "the put repeats an attempt that cannot have been made: repeats_after_ms or the "
                "low half of its id is too large");
  }
  if (request.resolver == Resolver::lww) {
    const Timestamp last{request.repeats_after_ms << 16 | UINT16_MAX};
    context->greatest = std::max(context->greatest, last);
  } else if (request.id.low > 1) {
    context->seen.add(dot_of_attempt({.high = request.id.high, .low = request.id.low - 1}));
  }
  return context;
}

bool is_exact(const MintRequest& request) {
  return request.is_delete && request.context.starts_with(wire::exact_context_mark);
}

bool spreads_newer(const MintRequest& request) {
  return request.is_delete && request.resolver == Resolver::lww &&
         request.context.starts_with(wire::spreading_context_mark);
}

MintRequest without_mark(MintRequest request) {
  request.context.remove_prefix(
      (spreads_newer(request) ? wire::spreading_context_mark : wire::exact_context_mark).size());
  // A repetition must not get a later timestamp, or it would beat a write that came after the read.
  if (request.resolver == Resolver::lww) request.repeats_after_ms = 0;
  return request;
}

/// Adds a sibling from a backup. Its dot depends only on its index among the siblings, so retrying
/// the put, even at another owner, creates no duplicate.
Result<Minted> restore(BytesView key, const Result<Record>& before, const MintRequest& request) {
  const auto origin = wire::decode_restored_sibling(request.context);
  if (!origin) return fail(ErrorCode::refused, "only a restore may write to a staging bucket");
  const auto now_ms = static_cast<std::uint64_t>(request.now.time_since_epoch().count());
  if (auto in_time = check_window(request.not_after_ms, now_ms); !in_time) {
    return std::unexpected(in_time.error());
  }
  if (!before) return fail(ErrorCode::corrupt, before.error().message);
  if (request.resolver == Resolver::merge) {
    return restore_value(key, *before, request.value, *origin);
  }
  const Sibling sibling{.dot = {.actor = ActorId{origin->index + 1U}, .sequence = 1},
                        .timestamp = origin->timestamp,
                        .expires_ms = origin->expires_ms,
                        .value = request.value};
  const Record after = sync(*before, put({}, {}, sibling, request.resolver), request.resolver);
  Minted minted{.dot = sibling.dot, .timestamp = sibling.timestamp, .siblings = count_of(after)};
  minted.set_record(key, after, request.resolver);
  return minted;
}

/// Returns the timestamp of a repetition in an lww bucket. That of the first attempt is higher.
Timestamp repeated_at(const ClientContext& context, const MintRequest& request) {
  return {std::max(request.name.stamp, context.greatest.value + room_for_exact_deletes)};
}

Timestamp timestamp_for(HybridClock& clock, const Record& before, const ClientContext& context,
                        const MintRequest& request, Attempt attempt) {
  if (request.resolver == Resolver::siblings || is_planted("lww loser")) {
    return clock.make(request.now);
  }
  const Timestamp floor =
      std::max({greatest_timestamp(before), context.greatest, end_of_windows(before.context)});
  const bool is_repeated = attempt == Attempt::repetition || attempt == Attempt::done;
  if (request.resolver == Resolver::merge) {
    // An expiry that replaces the repetition's must also outrank that of the first attempt.
    const Timestamp window_end{is_repeated ? request.repeats_after_ms << 16 | UINT16_MAX : 0};
    return clock.make_above(request.now, std::max(floor, window_end));
  }
  if (is_repeated) return repeated_at(context, request);
  const std::uint64_t stamp = is_planted("first attempt below stamp") ? 0 : request.name.stamp;
  return clock.make_above(request.now, {std::max(floor.value + room_for_exact_deletes, stamp)});
}

/// The part of mint() for a client's write. A bad request is reported before a damaged `local`.
Result<Minted> mint_over(PartitionCopy& copy, HybridClock& clock, BytesView key,
                         const Result<Record>& local, const MintRequest& asked) {
  const MintRequest request = is_exact(asked) ? without_mark(asked) : asked;
  Result<ClientContext> context = replaced_by(request, key);
  if (!context) return std::unexpected(context.error());
  if (!local) return fail(ErrorCode::corrupt, local.error().message);
  const Record& before = *local;
  if (!request.id.is_zero() && !request.is_change) {
    const auto same = std::ranges::find(before.siblings, request.id, &Sibling::request);
    if (same != before.siblings.end()) return known(key, before, *context, *same, request.resolver);
  }
  const bool is_exact_lww = is_exact(asked) && request.resolver == Resolver::lww;
  // The tombstone may come from an earlier attempt that has reached too few owners. Send it again.
  if (is_exact_lww && before.siblings.size() == 1 && before.siblings[0].is_delete &&
      before.siblings[0].timestamp > context->greatest) {
    return known(key, before, *context, before.siblings[0], request.resolver);
  }

  if (!is_planted("kept actor")) {
    const std::uint64_t own = highest_of_aliases(before.context, copy.actor());
    check(own >= request.minted_before, "an actor mints over a record that reflects its own dots");
    check(own <= copy.last_sequence(), "no record names a dot that this actor has yet to mint");
  }

  // Under last write wins, an unseen value does not count if it loses against the one that was
  // read.
  const auto is_old = [&](const Sibling& sibling) {
    const bool is_tied_tombstone =
        is_exact_lww && sibling.is_delete && sibling.timestamp == context->greatest;
    return overwrites(context->seen, sibling) || is_tied_tombstone ||
           (request.resolver == Resolver::lww && sibling.timestamp < context->greatest);
  };
  if (is_exact(asked) && !std::ranges::all_of(before.siblings, is_old)) {
    if (spreads_newer(asked)) {
      return known(key, before, *context, before.siblings[0], request.resolver);
    }
    return fail(ErrorCode::refused, "the key was written after it was chosen for the delete");
  }
  const Result<Attempt> attempt = judge_attempt(before, request, repeated_at(*context, request));
  if (!attempt) return std::unexpected(attempt.error());
  if (auto passed = run_precheck(before, context->seen, request); !passed) {
    return std::unexpected(passed.error());
  }
  // Expired values would otherwise stay as siblings.
  if (request.precheck == wire::Precheck::absent) context->seen.join(seen_by_reader(before));
  // These attempts take the place of earlier ones that are here.
  if (*attempt == Attempt::repetition || *attempt == Attempt::replacement) {
    add_traces(context->seen, *attempt, request);
  }
  const Timestamp timestamp =
      is_exact_lww ? Timestamp{std::max(greatest_timestamp(before), context->greatest).value + 1}
                   : timestamp_for(clock, before, *context, request, *attempt);
  // A repetition may keep an old timestamp.
  const auto now_ms = static_cast<std::uint64_t>(request.now.time_since_epoch().count());
  if (auto in_time = check_window(request.not_after_ms,
                                  std::max(timestamp.wall_ms(), is_exact_lww ? 0 : now_ms));
      !in_time && !is_planted("late attempt")) {
    return std::unexpected(in_time.error());
  }
  if (request.resolver == Resolver::merge) {
    return mint_change(copy, key, before, request, *attempt, timestamp);
  }
  return mint_value(copy, key, before, *context, request, *attempt, timestamp);
}

}  // namespace

bool replaces_all(BytesView key, BytesView local, const MintRequest& request) {
  if (request.is_restore || spreads_newer(request) || request.name.repetition != 0) return false;
  if (is_exact(request)) return request.resolver != Resolver::merge;
  if (request.resolver == Resolver::merge) return is_planted("change from outline");
  const Result<ClientContext> context = decode_context(key, request.context);
  const Result<Record> before = decode_record(key, local);
  if (!context || !before) return false;
  return std::ranges::all_of(before->siblings, [&](const Sibling& sibling) {
    const bool is_retry = !request.id.is_zero() && sibling.request == request.id;
    return !is_retry && (request.resolver == Resolver::lww || context->seen.covers(sibling.dot));
  });
}

void Minted::set_record(BytesView key, const Record& after, Resolver resolver) {
  record = encode_record(key, after);
  digest = digest_of_encoded(record);
  new_leaf_hash = leaf_hash(key, digest);
  new_weight = weigh_decoded(key, after, new_leaf_hash);
  purge_due = purge_time(after, resolver);
}

Result<Minted> mint(PartitionCopy& copy, HybridClock& clock, BytesView key,
                    std::optional<BytesView> local, const MintRequest& asked) {
  check(copy.state() == CopyState::full, "an unsure copy mints nothing");
  const Result<Record> before = local ? decode_record(key, *local) : Result<Record>();
  Result<Minted> minted =
      asked.is_restore ? restore(key, before, asked) : mint_over(copy, clock, key, before, asked);
  if (minted && local) {
    minted->old_leaf_hash = leaf_hash(key, digest_of_encoded(*local));
    minted->old_weight = weigh_decoded(key, *before, minted->old_leaf_hash);
  }
  return minted;
}

}  // namespace coterie::replica
