#include "node/shard/copies/local_copies.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "base/spare_buffers.h"
#include "node/replica/merge.h"
#include "node/replica/mint.h"
#include "node/replica/read.h"
#include "node/replica/register_votes.h"
#include "node/shard/copies/key_bucket.h"
#include "node/shard/copies/living_page.h"
#include "storage/records/aliases.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie {

Result<coordinator::LocalMinted> LocalCopies::mint(const wire::ReplicaScope& scope,
                                                   const coordinator::LocalPut& put,
                                                   coordinator::Tag tag) {
  const auto found = held_.find(scope, replica::Use::mint);
  if (!found) return std::unexpected(found.error());
  auto& copy = **found;
  if (!put.is_restore && !put.put.is_change) {
    if (auto fits = held_.writer().check_value(put.key, put.put.value); !fits) {
      return std::unexpected(fits.error());
    }
  }
  if (put.resolver == Resolver::merge || !put.seen.record.empty()) {
    if (auto taken = take_seen(copy, put); !taken) return std::unexpected(taken.error());
  }
  const auto request =
      mint_request(put, minted_keys_.sequence(put.key, copy.actor()),
                   put.put.repetition == 0 ? Timestamp() : copy.forgotten(put.time, put.now));
  auto stored = put.resolver == Resolver::merge && !is_planted("change from outline")
                    ? store_.read(Space::records, put.key)
                    : store_.read_outline(put.key);
  if (stored && stored->is_outline && !replica::replaces_all(put.key, *stored->value, request)) {
    stored = store_.read(Space::records, put.key);
  }
  if (!stored) return std::unexpected(stored.error());
  auto minted = replica::mint(copy, hybrid_clock_, put.key, stored->value, request);
  if (!minted) return held_.damaged(copy, put.key, minted.error());
  LogPosition position = stored->rests_on;
  if (minted->is_known) {
    minted_ = *stored->value;
    if (is_planted("early noop")) position = LogPosition{};
  } else {
    give_back(std::exchange(minted_, std::move(minted->record)));
    const auto appended =
        held_.writer().replace({.key = put.key,
                                .record = minted_,
                                .old_leaf_hash = minted->old_leaf_hash,
                                .new_leaf_hash = minted->new_leaf_hash,
                                .old_weight = old_weight_of(put.key, *stored, minted->old_weight),
                                .new_weight = minted->new_weight,
                                .purge_due = minted->purge_due});
    if (!appended) {
      held_.redraw(copy);
      return std::unexpected(appended.error());
    }
    position = *appended;
    // The dots of restores and of repeated writes belong to other actors.
    if (is_alias_of(copy.actor(), minted->dot.actor))
      minted_keys_.note(put.key, {.actor = copy.actor(), .sequence = minted->dot.sequence});
    ++counters_.minted;
    if (minted->siblings >= limits::siblings_warn) ++counters_.many_siblings;
    if (is_planted("lone dot")) {
      auto lone = *decode_record(put.key, minted_);
      lone.siblings.erase_if([&](const Sibling& each) { return each.dot != minted->dot; });
      minted_ = encode_record(put.key, lone);
    }
  }
  return coordinator::LocalMinted{
      .record = minted_,
      .context = std::move(minted->context),
      .generation = copy.generation(),
      .dot = minted->dot,
      .timestamp = minted->timestamp,
      .siblings = minted->siblings,
      .is_durable = gate_.durable_or_vote(position, put.durability, tag),
      .outcomes = std::move(minted->outcomes)};
}

std::optional<Weight> LocalCopies::old_weight_of(BytesView key, const Store::Stored& stored,
                                                 const std::optional<Weight>& weighed) const {
  // An outline weighs less than its record.
  return weighed && !stored.is_outline ? weighed : store_.weight_of(key, stored);
}

/// Time has passed since the put's read began, so its bucket or its record may be gone.
Result<void> LocalCopies::take_seen(replica::PartitionCopy& copy,
                                    const coordinator::LocalPut& put) {
  if (is_of_deleted_bucket(held_.epoch(), put.key)) return bucket_is_deleted();
  if (put.seen.record.empty()) return {};
  if (put.seen.generation < copy.purged()) {
    return fail(ErrorCode::unavailable, "a purge has interrupted the write; nothing was executed");
  }
  const auto taken =
      take(copy, put.seen.generation, put.key, put.seen.record, put.resolver, Taking::plain);
  if (!taken) return std::unexpected(taken.error());
  return {};
}

Result<LogPosition> LocalCopies::take(replica::PartitionCopy& copy, Generation generation,
                                      BytesView key, BytesView record, Resolver resolver,
                                      Taking taking) {
  if (is_of_deleted_bucket(held_.epoch(), key)) return bucket_is_deleted();
  if (auto ready = check_backlog(store_); !ready) return std::unexpected(ready.error());
  if (auto adopted = held_.adopt_generation(copy, generation); !adopted) {
    return std::unexpected(adopted.error());
  }
  const replica::MergeOptions options{.resolver = resolver,
                                      .replaces_damaged = taking == Taking::replaces_damaged};
  auto stored = store_.read_outline(key);
  if (!stored) return std::unexpected(stored.error());
  auto merged = replica::merge(copy, key, stored->value, record, options);
  // The old values matter only if some of them stay.
  if (stored->is_outline && !(merged && merged->outcome == replica::MergeOutcome::take_incoming)) {
    stored = store_.read(Space::records, key);
    if (!stored) return std::unexpected(stored.error());
    merged = replica::merge(copy, key, stored->value, record, options);
  }
  if (!merged && merged.error().code == ErrorCode::outbid && copy.must_catch_up() &&
      !held_.find_voter({.partition = copy.partition(),
                         .configuration = copy.configuration(),
                         .generation = copy.generation()},
                        replica::Use::write)) {
    // A copy that awaits its votes has no promise to keep, so it takes registers as in a refill.
    replica::PartitionCopy refilling = copy;
    refilling.set_state(replica::CopyState::unsure);
    merged = replica::merge(refilling, key, stored->value, record, options);
  }
  if (!merged) {
    if (merged.error().code == ErrorCode::unsure) return held_.damaged(copy, key, merged.error());
    ++counters_.refused_records;
    return std::unexpected(merged.error());
  }
  if (merged->replaced_damaged && generation < copy.generation()) {
    // Do not replace a damaged record with one that was read before the latest purge began. The
    // damaged record may have been a tombstone that the other owners are purging or have purged.
    // The incoming record could then bring the deleted value back.
    return std::unexpected(Error{.code = ErrorCode::stale_configuration,
                                 .message = "the record was read before a purge; read it again",
                                 .generation = copy.generation().value});
  }
  const auto old_weight = old_weight_of(key, *stored, merged->old_weight);
  if (merged->replaced_damaged && is_register(record)) {
    if (auto noted = held_.note_mute_register(copy); !noted) return std::unexpected(noted.error());
  }
  if (merged->forgot_own_dot || merged->replaced_damaged) held_.redraw(copy);
  if (merged->outcome == replica::MergeOutcome::unchanged) {
    ++counters_.merges_unchanged;
    if (is_planted("early noop")) return LogPosition{};
    return stored->rests_on;
  }
  ++counters_.merged;
  const bool is_theirs = merged->outcome == replica::MergeOutcome::take_incoming;
  // A scan waits only for the log, and only a complete copy answers scans. So the records of a
  // complete copy must be in the log.
  const bool is_streamed =
      taking == Taking::streamed && !stored->value && copy.state() != replica::CopyState::full;
  auto position = held_.writer().replace({.key = key,
                                          .record = is_theirs ? record : merged->record,
                                          .old_leaf_hash = merged->old_leaf_hash,
                                          .new_leaf_hash = merged->new_leaf_hash,
                                          .replaces_damaged = merged->replaced_damaged,
                                          .is_streamed = is_streamed,
                                          .old_weight = old_weight,
                                          .new_weight = merged->new_weight,
                                          .purge_due = merged->purge_due});
  if (is_streamed && position) held_.note_streamed(copy.partition(), *position);
  return position;
}

Result<coordinator::LocalMerged> LocalCopies::merge(const wire::ReplicaScope& scope, BytesView key,
                                                    BytesView record, Resolver resolver,
                                                    coordinator::Tag tag) {
  const auto copy = held_.find(scope, replica::Use::write);
  if (!copy) return std::unexpected(copy.error());
  const auto position =
      take(**copy, scope.generation, key, record, resolver, Taking::replaces_damaged);
  if (!position) return std::unexpected(position.error());
  const Durability durability = durability_of(held_.epoch(), key);
  return coordinator::LocalMerged{.is_durable = gate_.durable_or_vote(*position, durability, tag)};
}

Result<coordinator::LocalRead> LocalCopies::read(const wire::ReplicaScope& scope, BytesView key,
                                                 std::optional<Durability> durability,
                                                 coordinator::Tag tag) {
  return to_coordinator(read(wire::ReplicaRead{.scope = scope, .key = key}), durability, tag,
                        gate_);
}

Result<coordinator::LocalScan> LocalCopies::scan(const wire::ReplicaScan& message,
                                                 coordinator::Tag tag) {
  return to_coordinator(scan(message), tag, gate_);
}

Result<RestsOn> LocalCopies::write(const wire::ReplicaWrite& message) {
  const auto found = held_.find(message.scope, replica::Use::write);
  auto* copy = found ? *found : held_.unsure(message.scope);
  if (copy == nullptr) return std::unexpected(found.error());
  const auto position = take(*copy, message.scope.generation, message.key, message.record,
                             resolver_of(held_.epoch(), message.key),
                             message.is_repair ? Taking::replaces_damaged : Taking::plain);
  // If the copy is unsure, answer with an error even if the record was stored. Such a copy must not
  // count towards the write quorum.
  if (!found) return std::unexpected(found.error());
  if (!position) return std::unexpected(position.error());
  return RestsOn{.position = *position,
                 .durability = acknowledged_when(message.durability),
                 .generation = copy->generation(),
                 .purged = copy->purged()};
}

Result<CopyRead> LocalCopies::read(const wire::ReplicaRead& message) {
  const Bucket* bucket = bucket_of(held_.epoch(), message.key);
  if (bucket == nullptr && is_of_deleted_bucket(held_.epoch(), message.key)) {
    return bucket_is_deleted();
  }
  // Only a digest is a vote. Coordinators read whole records to fetch pages and their own copies.
  if (bucket != nullptr && message.digest_only) {
    auto passed = replica::check_flush_step(bucket->flush_step, message.flush_step);
    if (!passed) return std::unexpected(passed.error());
  }
  const Durability durability = bucket == nullptr ? Durability::commit : bucket->durability;
  // In a linearizable bucket, only a copy that may vote can answer a read. The answer works like a
  // vote: if enough copies return the same contents, the coordinator takes them as decided.
  const auto found = bucket != nullptr && bucket->is_linearizable()
                         ? held_.find_voter(message.scope, replica::Use::read)
                         : held_.find(message.scope, replica::Use::read, durability);
  if (!found) return std::unexpected(found.error());
  auto& copy = **found;
  ++counters_.reads;
  auto stored = message.digest_only ? store_.read_outline(message.key)
                                    : store_.read(Space::records, message.key);
  if (!stored) return std::unexpected(stored.error());
  const auto digest = stored->value && is_register(*stored->value)
                          ? replica::vote_on_read(copy, message.key, *stored->value)
                          : replica::read_digest(message.key, stored->value);
  if (!digest) return held_.damaged(copy, message.key, digest.error());
  CopyRead out{.digest = *digest,
               .rests = {.position = stored->rests_on,
                         .durability = durability,
                         .generation = copy.generation(),
                         .purged = copy.purged()}};
  if (stored->value && !message.digest_only) out.record = stored->take();
  return out;
}

Result<CopyPage> LocalCopies::scan(const wire::ReplicaScan& message) {
  if (message.bucket.value != 0 && held_.epoch().was_deleted(message.bucket)) {
    return bucket_is_deleted();
  }
  const Bucket* bucket = held_.epoch().bucket(message.bucket);
  if (bucket != nullptr) {
    // A scan cannot go on after a flush, so its client must repeat it.
    auto passed = replica::check_flush_step(bucket->flush_step, message.flush_step);
    if (!passed) return fail(ErrorCode::unavailable, passed.error().message);
  }
  // Scans for a backup and scans from older versions name no bucket (id 0). Treat them like scans
  // of a bucket with `interval` durability.
  const Durability durability = message.bucket.value == 0
                                    ? Durability::interval
                                    : durability_of(held_.epoch(), message.bucket);
  const auto copy = held_.find(message.scope, replica::Use::read, durability);
  if (!copy) return std::unexpected(copy.error());
  return page(**copy, message, bucket);
}

std::vector<Wanted> LocalCopies::wanted_by(const wire::ReplicaScan& message) {
  if (held_.copy(message.scope.partition) == nullptr) return {};
  const Bucket* bucket = held_.epoch().bucket(message.bucket);
  return wanted_for_page(store_, held_.writer().dead_stretches(message.hashes_dead),
                         held_.writer().slices().buckets(), message,
                         bucket != nullptr && bucket->is_merging());
}

/// `bucket` is null if the scan names none, or if this node has not heard of it yet.
Result<CopyPage> LocalCopies::page(replica::PartitionCopy& copy, const wire::ReplicaScan& message,
                                   const Bucket* bucket) {
  const auto on_damage = std::bind_front(&HeldCopies::damaged, &held_, std::ref(copy));
  const bool is_for_client = bucket != nullptr && message.takes_reach;
  if (message.descends && (!is_for_client || bucket->is_linearizable())) {
    return fail(ErrorCode::unavailable, "an owner cannot read this bucket in descending order yet");
  }
  auto out =
      is_for_client
          ? read_living_page({store_, held_.writer().dead_stretches(message.hashes_dead), *bucket,
                              message, on_damage, &held_.writer().slices().buckets()})
          : read_page({.scan = std::bind_front(&Store::scan, &store_, Space::records),
                       .on_damage = on_damage,
                       .epoch = held_.epoch(),
                       .from = message.from,
                       .to = message.to,
                       .limit_records = message.limit_records});
  if (!out) return out;
  // The scan may return a record that has just been written, so the reply must wait until
  // everything now in the log is durable.
  out->rests = {
      .position = store_.last(), .generation = copy.generation(), .purged = copy.purged()};
  return out;
}

Result<LocalCopies::Inspected> LocalCopies::inspect(const wire::ReplicaInspect& message) const {
  const auto* own = held_.copy(message.scope.partition);
  if (own == nullptr) return fail(ErrorCode::not_owner, "this node has no copy of the partition");
  const auto parts = decode_key(message.key);
  if (!parts) return std::unexpected(parts.error());
  auto stored = store_.read(Space::records, message.key);
  if (!stored) return std::unexpected(stored.error());
  Inspected out{.generation = own->generation()};
  const auto digest = replica::read_digest(message.key, stored->value);
  if (!digest) return std::unexpected(digest.error());
  out.digest = *digest;
  if (stored->value) out.record = *stored->value;
  if (const auto* tree = store_.tree(message.scope.partition)) {
    out.leaf = tree->leaf(tree->leaf_of(parts->token));
    out.root = tree->root();
  }
  return out;
}

Result<void> LocalCopies::keep(PartitionId partition, Generation generation, BytesView key,
                               BytesView record, bool replaces_damaged) {
  return keep(partition, generation, key, record,
              replaces_damaged ? Taking::replaces_damaged : Taking::plain);
}

Result<void> LocalCopies::keep_streamed(PartitionId partition, Generation generation, BytesView key,
                                        BytesView record) {
  return keep(partition, generation, key, record, Taking::streamed);
}

Result<void> LocalCopies::restore(PartitionId partition, const Bucket& bucket, BytesView key,
                                  const wire::SiblingViews& siblings) {
  const auto copy =
      held_.find({.partition = partition, .configuration = held_.epoch().configuration(partition)},
                 replica::Use::mint);
  if (!copy) return std::unexpected(copy.error());
  std::optional<Bytes> record;
  std::uint32_t index = 0;
  for (const wire::SiblingView& sibling : siblings) {
    const Bytes origin = wire::encode(wire::RestoredSibling{.index = index++,
                                                            .timestamp = sibling.timestamp,
                                                            .expires_ms = sibling.expires_ms,
                                                            .type = sibling.type});
    const replica::MintRequest request{
        .context = origin, .value = sibling.value, .resolver = bucket.resolver, .is_restore = true};
    auto minted = replica::mint(**copy, hybrid_clock_, key, record, request);
    if (!minted) return std::unexpected(minted.error());
    record = std::move(minted->record);
  }
  if (!record) return {};
  return keep(partition, (*copy)->generation(), key, *record, Taking::plain);
}

Result<void> LocalCopies::keep(PartitionId partition, Generation generation, BytesView key,
                               BytesView record, Taking taking) {
  if (auto serving = held_.check_serving(); !serving) return serving;
  auto* copy = held_.find(partition);
  if (copy == nullptr) return fail(ErrorCode::not_owner, "this node has no copy of the partition");
  if (is_of_deleted_bucket(held_.epoch(), key)) return {};
  if (generation < copy->purged()) {
    return fail(ErrorCode::stale_configuration,
                "the record was read before a purge; read it again");
  }
  const auto taken = take(*copy, generation, key, record, resolver_of(held_.epoch(), key), taking);
  if (!taken) return std::unexpected(taken.error());
  return {};
}

Result<void> LocalCopies::drop_damaged(PartitionId partition, BytesView key) {
  if (auto serving = held_.check_serving(); !serving) return serving;
  auto* copy = held_.find(partition);
  if (copy == nullptr) return fail(ErrorCode::not_owner, "this node has no copy of the partition");
  const auto stored = store_.read(Space::records, key);
  if (!stored) return std::unexpected(stored.error());
  if (replica::read_digest(key, stored->value)) return {};
  if (auto noted = held_.note_dropped(*copy, key); !noted) return noted;
  const auto position = held_.writer().drop_damaged(key);
  if (!position) return std::unexpected(position.error());
  return {};
}

}  // namespace coterie
