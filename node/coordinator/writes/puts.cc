#include "node/coordinator/writes/puts.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/hash.h"
#include "base/spare_buffers.h"
#include "base/wire/write_names.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/sessions/floors.h"
#include "storage/records/aliases.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {
namespace {

constexpr std::uint32_t hints_full_retry_ms = 1000;
/// A retry that takes longer than this to reach its owner usually misses its window.
constexpr auto retry_on_its_way = std::chrono::seconds(2);

Durability durability_of(const wire::Put& put, const Bucket& bucket) {
  if (put.durability == wire::Durability::bucket_default) return bucket.durability;
  return put.durability == wire::Durability::commit ? Durability::commit : Durability::interval;
}

/// Returns true if the durability level `had` is at least as strong as `wanted`.
bool satisfies(Durability had, Durability wanted) {
  return had == Durability::commit || wanted == Durability::interval;
}

std::uint64_t expiry_of(const wire::Put& put, const Bucket& bucket, WallTime now) {
  const auto most = static_cast<std::uint64_t>(limits::time_to_live_most.count());
  const auto of_bucket = static_cast<std::uint64_t>(bucket.default_ttl.count());
  const std::uint64_t ttl_ms = put.time_to_live_ms != 0 ? put.time_to_live_ms : of_bucket;
  const std::uint64_t now_ms = milliseconds_of(now);
  if (put.is_delete) return 0;
  if (put.expires_ms != 0) return std::min(put.expires_ms, now_ms + most);
  return ttl_ms == 0 ? 0 : now_ms + std::min(ttl_ms, most);
}

/// Returns the owners that may answer, without fallbacks.
Places owners_in_reach(const Placement& placement, const Owners& owners) {
  Places out = 0;
  for (std::size_t place = 0; place < owners.count; ++place) {
    if (place == owners.self || placement.owners[place].reach != Reach::none) out |= only(place);
  }
  return out;
}

/// Returns true if enough nodes can be reached for W. Fallbacks count if they may take an owner's
/// place.
bool may_reach(Needed w, const Owners& owners, Places in_reach) {
  const auto quorum = PlaceQuorum::of_write(owners.groups, w);
  return quorum.is_reached(in_reach) || quorum.spare(in_reach) + owners.total - owners.count >= 0;
}

Error too_few_in_reach(Needed w, const Placement& placement, const Owners& owners,
                       Places in_reach) {
  if (placement.are_hints_full) {
    return {
        .code = ErrorCode::hints_full,
        .message =
            "owners are away, and the fallbacks have no room for more hints; nothing was executed",
        .retry_after_ms = hints_full_retry_ms};
  }
  std::string needed = needed_in_words("W", w.of_old, w.sites);
  if (owners.is_resizing() && w.sites == SiteQuorum::none)
    needed += " of the old and " + std::to_string(w.of_new) + " of the new";
  return {.code = ErrorCode::unavailable,
          .message = count_in_words(owners, in_reach | ~owners.without_fallbacks()) +
                     " can be reached, but " + needed + "; nothing was executed",
          .retry_after_ms = unavailable_retry_ms};
}

/// Converts an error from the local copy into one that tells the client that the put was not
/// executed. Error codes such as `io` and `closed` would wrongly imply that the outcome is unknown.
Error not_executed(Error error) {
  if (executed(error.code) == Executed::no || error.reason == ErrorReason::not_repeatable)
    return error;
  return {.code = ErrorCode::unavailable,
          .message = "this node cannot store the write (" + error.message +
                     "); nothing was executed; ask another owner",
          .retry_after_ms = unavailable_retry_ms};
}

/// No horizon accounts for a write that lies only in the hints of fallbacks.
Error session_needs_owner() {
  return {.code = ErrorCode::unavailable,
          .message =
              "no owner of the key can be reached, and the write of a session needs one; nothing "
              "was executed",
          .retry_after_ms = unavailable_retry_ms};
}

/// Returns the context for the reply to a retried put. `record` is null if this node has lost it.
/// The result is empty if the context in the client's request cannot be decoded.
Bytes context_again(const Puts::Start& start, const Record* record,
                    const RequestMemory::Entry& first) {
  Result<ClientContext> before = decode_context(start.key, start.put.context);
  if (!before || start.put.is_change) return {};
  if (record == nullptr) {
    name_write(before->seen, first.dot);
    return encode_context(start.key, *before);
  }
  return encode_context(start.key, context_after_retry(*record, *before, first.dot, first.timestamp,
                                                       start.bucket.resolver));
}

/// Returns the receipt for a session's put, as if a majority held it. `minted` is the record that
/// the put has made, or empty for a retry.
session::Receipt receipt_of_put(LocalReplica& local, const Puts::Start& start, const Owners& owners,
                                const Dot& dot, BytesView minted, const Now& now) {
  const SessionStanding standing = local.standing(start.placement.partition, {}, now.time);
  session::Receipt receipt = receipt_of(standing, now, true);
  receipt.floor.excused = tags_without(only(owners.self), owners, standing);
  // The new floor may replace the session's older floors for the key only if this put has read the
  // key first. A put in a bucket with siblings does not read it, and neither does a retry.
  receipt.supersedes = start.bucket.resolver != Resolver::siblings && !minted.empty();
  if (!minted.empty()) {
    receipt.floor.dots =
        floor_dots(decode_checked_record(minted).value_or(Record()), start.bucket.resolver);
  }
  if (receipt.floor.dots.empty()) receipt.floor.dots = {{dot.actor.value, dot.sequence}};
  return receipt;
}

}  // namespace

Error too_many_puts() {
  return {.code = ErrorCode::overloaded,
          .message = "this node has too many operations in progress; nothing was executed",
          .retry_after_ms = unavailable_retry_ms};
}

Puts::Puts(Parts& parts)
    : parts_(parts), memory_(parts.options.remembered_requests), replication_(parts, memory_) {}

void Puts::start(const Start& start, const Now& now) {
  ++parts_.counters.puts;
  const Owners owners = owners_of(start.placement, parts_.self);
  if (!owners.has_self()) {
    return refuse(start, {.code = ErrorCode::not_owner,
                          .message = "this node does not own the key; fetch the ring again"});
  }
  const Needed w = resolve(start.put.w, w_of(transition::quorums_of(start.bucket), owners), owners);
  if (!start.put.id.is_zero()) {
    if (RequestMemory::Entry* known = memory_.find(start.put.id, now.time)) {
      ++parts_.counters.recognised;
      return try_again(start, owners, w, *known, now);
    }
  }
  // Refuse a W that exceeds N. A retried put skips this check, because its first attempt may have
  // run before a resize lowered N.
  if (asks_too_many(start.put.w, owners)) return refuse(start, too_many_asked(start.put.w, owners));
  if (start.deadline <= now.time) {
    return refuse(start, {.code = ErrorCode::expired,
                          .message = "the deadline passed before the write began"});
  }
  if (!start.put.session.empty() && owners.is_self_fallback()) {
    return refuse(start, session_needs_owner());
  }
  const Places in_reach = owners_in_reach(start.placement, owners);
  if (!may_reach(w, owners, in_reach)) {
    return refuse(start, too_few_in_reach(w, start.placement, owners, in_reach));
  }
  mint(start, owners, w, now);
}

/// Returns true if an earlier attempt with this put's id may have run, although the id is unknown.
bool Puts::may_be_forgotten(const Start& start, Instant now) const {
  if (start.put.is_retry) return !start.put.is_change;  // ReadingPuts has judged a change
  if (start.put.age_ms == 0 || !needs_name(start.put, start.bucket.resolver)) return false;
  const Instant sent = now - std::chrono::milliseconds(start.put.age_ms) - retry_on_its_way;
  return memory_.has_dropped_after(sent + limits::request_id_memory);
}

void Puts::mint(const Start& start, const Owners& owners, Needed w, const Now& now) {
  RunningPut* put = begin(start, owners, w, now);
  if (put == nullptr) return refuse(start, too_many_puts());
  Result<LocalMinted> minted = parts_.local.mint(
      {.partition = start.placement.partition, .configuration = start.placement.configuration},
      {.key = start.key,
       .put = start.put,
       .expires_ms = expiry_of(start.put, start.bucket, now.wall),
       .resolver = start.bucket.resolver,
       .durability = put->durability,
       .now = now.wall,
       .intended = owners.nodes[0],
       .owners = put->owners_needed,
       .is_restore = start.bucket.is_staging(),
       .default_time_to_live_ms = static_cast<std::uint64_t>(start.bucket.default_ttl.count()),
       .seen = start.seen,
       .trusted_until = now.trusted_until,
       .time = now.time,
       .must_not_run = may_be_forgotten(start, now.time)},
      put->own_vote_tag());
  if (!minted) {
    replication_.discard(*put);
    return refuse(start, not_executed(minted.error()));
  }
  if (!start.put.id.is_zero()) {
    put->remembered = memory_.add({.id = start.put.id,
                                   .key_hash = hash64(start.key),
                                   .dot = minted->dot,
                                   .timestamp = minted->timestamp,
                                   .operation = put->id,
                                   .until = now.time + limits::request_id_memory,
                                   .siblings = minted->siblings});
    if (start.put.is_change) outcomes_.add(start.put.id, minted->outcomes);
  }
  // The put may wait a long time for slow owners. Copy the context rather than move it, so that the
  // put does not hold on to an oversized buffer.
  put->context.assign(minted->context);
  give_back(std::move(minted->context));
  put->outcomes = std::move(minted->outcomes);
  put->siblings = minted->siblings;
  put->dot = minted->dot;
  put->timestamp = minted->timestamp;
  if (!start.put.session.empty()) {
    put->digest = digest_of_encoded(minted->record);
    put->receipt = receipt_of_put(parts_.local, start, owners, minted->dot, minted->record, now);
  }
  replication_.replicate(*put, Replication::Message::of(*minted), now);
}

/// Handles a retried put whose first attempt minted a dot. The write may already exist, so the put
/// must not fail as "not executed". It either succeeds or fails with `unknown_outcome`.
void Puts::try_again(const Start& start, const Owners& owners, Needed w,
                     RequestMemory::Entry& known, const Now& now) {
  if (known.key_hash != hash64(start.key)) {
    return refuse(start,
                  {.code = ErrorCode::invalid_argument,
                   .message = "this request id was already used for another key; use a new one"});
  }
  if (join_running(start, owners, w, known)) return;
  send_again(start, owners, w, known, now);
}

bool Puts::join_running(const Start& start, const Owners& owners, Needed w,
                        const RequestMemory::Entry& known) {
  RunningPut* running = known.operation == 0 ? nullptr : replication_.find(known.operation);
  if (running == nullptr) return false;
  // The retry may carry floors that are newer than this write.
  if (running->receipt) running->receipt->supersedes = false;
  if (!satisfies(running->durability, durability_of(start.put, start.bucket))) return false;
  // If a resize has changed N since the put's first attempt began, the acknowledgements of that
  // attempt do not count towards this retry's write quorum `w`.
  if (running->owners.replicas != owners.replicas ||
      running->owners.new_replicas != owners.new_replicas) {
    return false;
  }
  const bool is_held =
      w.sites == SiteQuorum::none
          ? running->quorum.held(running->yes) >= std::max(w.of_old, w.of_new)
          : running->configuration == start.placement.configuration &&
                transition::PlaceQuorum::of_write(owners.groups, w).is_reached(running->yes);
  if (is_held) {
    replication_.answer(*running, start.client,
                        w.is_below(w_of(transition::quorums_of(start.bucket), owners)));
    return true;
  }
  if (running->is_answered || running->w.is_below(w)) return false;
  if (running->clients.size() >= limits::clients_a_put) {
    refuse(start, unknown_outcome("too many tries of this write already wait"));
    return true;
  }
  running->clients.push_back(start.client);
  running->deadline = std::max(running->deadline, start.deadline);
  return true;
}

/// Handles a retried put. If enough owners are known to hold the write, answers at once. Otherwise
/// sends the owners the stored record, which holds the write or one that replaced it. If this node
/// has lost the record, the client gets its own context back, so that its next put replaces only
/// what it has seen.
void Puts::send_again(const Start& start, const Owners& owners, Needed w,
                      RequestMemory::Entry& known, const Now& now) {
  const Bytes* outcomes = start.put.is_change ? outcomes_.find(start.put.id) : nullptr;
  if (start.put.is_change && outcomes == nullptr) {
    return refuse(start, unknown_outcome("this node has forgotten its outcome"));
  }
  RunningPut* put = begin(start, owners, w, now);
  if (put == nullptr)
    return refuse(start, unknown_outcome("this node has too many operations in progress"));
  if (outcomes != nullptr) put->outcomes = *outcomes;
  const Result<LocalRead> local = parts_.local.read(
      {.partition = start.placement.partition, .configuration = start.placement.configuration},
      start.key, put->durability, put->own_vote_tag());
  const Result<Record> record =
      local ? decode_record(start.key, local->record) : std::unexpected(local.error());
  const bool is_here = record && record->context.covers(known.dot);
  put->siblings = known.siblings;
  put->dot = known.dot;
  put->timestamp = known.timestamp;
  if (!start.put.session.empty())
    put->receipt = receipt_of_put(parts_.local, start, owners, known.dot, {}, now);
  put->context = context_again(start, is_here ? &*record : nullptr, known);
  if (is_here && !start.bucket.is_merging()) {
    put->siblings =
        static_cast<std::uint16_t>(std::min<std::size_t>(record->siblings.size(), UINT16_MAX));
  }
  // The memory has only the number of votes, and not their sites.
  const bool has_votes = known.replicas == owners.replicas &&
                         known.votes >= (w.sites == SiteQuorum::none ? w.of_old : owners.replicas);
  // A session needs to know which owners hold the write, so they vote again.
  if (has_votes && satisfies(known.durability, put->durability) && !(is_here && put->receipt)) {
    put->stand_ins_known = known.stand_ins;
    replication_.answer(*put);
    replication_.discard(*put);
  } else if (is_here) {
    known.operation = put->id;
    put->remembered = memory_.serial_of(known);
    replication_.replicate(*put, Replication::Message::of(*local), now);
  } else {
    replication_.discard(*put);
    refuse(start, unknown_outcome(record ? "this node has no record of it any more"
                                         : record.error().message));
  }
}

RunningPut* Puts::begin(const Start& start, const Owners& owners, Needed w, const Now& now) {
  RunningPut* put = replication_.take();
  if (put == nullptr) return nullptr;
  put->key = start.key;
  put->context.clear();
  put->clients.push_back(start.client);
  put->deadline = start.deadline;
  put->waits = {.since = now.time};
  put->remembered = 0;
  put->partition = start.placement.partition;
  put->configuration = start.placement.configuration;
  put->bucket = start.bucket.id;
  put->asked_w = start.put.w;
  put->w = w;
  put->place(owners, w);
  put->is_sloppy = start.placement.is_sloppy;
  put->owners_needed = static_cast<std::uint8_t>(std::max(w.of_old, start.bucket.w));
  put->durability = durability_of(start.put, start.bucket);
  put->is_weak = w.is_below(w_of(transition::quorums_of(start.bucket), owners));
  put->wants_evidence = start.put.want_evidence;
  put->has_stamp = start.put.stamp != 0;
  put->receipt.reset();
  put->digest = 0;
  return put;
}

}  // namespace coterie::coordinator
