#include "node/shard/copies/register_copies.h"

#include <utility>

#include "node/shard/copies/key_bucket.h"
#include "storage/records/record.h"

namespace coterie {

Result<RegisterCopies::Promised> RegisterCopies::promise(const wire::RegisterPrepare& message) {
  if (is_of_deleted_bucket(held_.epoch(), message.key)) return bucket_is_deleted();
  if (auto passed = check_flush_fence(held_.epoch(), message.key, message.flush_step); !passed) {
    return std::unexpected(passed.error());
  }
  if (auto ready = check_backlog(store_); !ready) return std::unexpected(ready.error());
  // A copy that is still being filled may vote, because the old owners must vote as well, and they
  // hold all records.
  const auto found = held_.find_voter(message.scope, replica::Use::write);
  if (!found) return std::unexpected(found.error());
  auto& copy = **found;
  const auto stored = store_.read(Space::records, message.key);
  if (!stored) return std::unexpected(stored.error());
  auto promise = replica::promise(copy, message.key, stored->value,
                                  {.configuration = message.scope.configuration,
                                   .counter = message.attempt.counter,
                                   .coordinator = message.attempt.coordinator});
  // The register is mute. An older release may have repaired it without a note. If the note cannot
  // be stored, the next request tries again.
  if (!promise && promise.error().code == ErrorCode::outbid && !copy.must_catch_up()) {
    (void)held_.note_mute_register(copy);
  }
  if (!promise) return held_.damaged(copy, message.key, promise.error());
  LogPosition position = stored->rests_on;
  if (promise->is_granted) {
    // Promising a ballot does not change the register's contents, so its hash in the Merkle tree
    // stays the same.
    const std::uint64_t hash =
        stored->value ? leaf_hash(message.key, digest_of_encoded(*stored->value)) : 0;
    const auto appended = held_.writer().replace({.key = message.key,
                                                  .record = promise->record,
                                                  .old_leaf_hash = hash,
                                                  .new_leaf_hash = hash,
                                                  .uses_reserve = message.uses_reserve});
    if (!appended) return std::unexpected(appended.error());
    position = *appended;
  }
  return Promised{
      .promise = *std::move(promise),
      .rests = {.position = position, .generation = copy.generation(), .purged = copy.purged()}};
}

Result<RestsOn> RegisterCopies::accept(const wire::ReplicaWrite& message) {
  if (is_of_deleted_bucket(held_.epoch(), message.key)) return bucket_is_deleted();
  if (auto passed = check_flush_fence(held_.epoch(), message.key, message.flush_step); !passed) {
    return std::unexpected(passed.error());
  }
  const auto ready = check_backlog(store_);
  const auto found = held_.find_voter(message.scope, replica::Use::write);
  if (!found) return std::unexpected(found.error());
  auto& copy = **found;
  const auto stored = store_.read(Space::records, message.key);
  if (!stored) return std::unexpected(stored.error());
  // The promise of a large register can fill the overlay by itself. Its delete must still get in.
  const bool shrinks = stored->value && message.record.size() < stored->value->size() / 2;
  if (!ready && !shrinks) return std::unexpected(ready.error());
  auto taken = replica::take_register(copy, message.key, stored->value, message.record,
                                      replica::Source::proposal, store_.roles());
  if (!taken && taken.error().code == ErrorCode::unsure) {
    return held_.damaged(copy, message.key, taken.error());
  }
  if (!taken) return std::unexpected(taken.error());
  RestsOn rests{
      .position = stored->rests_on, .generation = copy.generation(), .purged = copy.purged()};
  if (taken->outcome == replica::MergeOutcome::unchanged) return rests;
  const bool is_theirs = taken->outcome == replica::MergeOutcome::take_incoming;
  const auto appended =
      held_.writer().replace({.key = message.key,
                              .record = is_theirs ? message.record : taken->record,
                              .old_leaf_hash = taken->old_leaf_hash,
                              .new_leaf_hash = taken->new_leaf_hash,
                              .uses_reserve = message.uses_reserve,
                              .old_weight = taken->old_weight,
                              .new_weight = taken->new_weight,
                              .purge_due = taken->purge_due});
  if (!appended) return std::unexpected(appended.error());
  rests.position = *appended;
  if (on_changed_) on_changed_(message.key);
  return rests;
}

Result<coordinator::LocalReplica::Promised> RegisterCopies::promise(
    const wire::RegisterPrepare& message, coordinator::Tag tag) {
  auto promised = promise(message);
  if (!promised) return std::unexpected(promised.error());
  return coordinator::LocalReplica::Promised{
      .is_granted = promised->promise.is_granted,
      .promised = promised->promise.promised.counter,
      .record = std::move(promised->promise.record),
      .is_durable = gate_.durable_or_vote(promised->rests.position, Durability::commit, tag)};
}

Result<coordinator::LocalMerged> RegisterCopies::accept(const wire::ReplicaWrite& message,
                                                        coordinator::Tag tag) {
  const auto accepted = accept(message);
  if (!accepted) return std::unexpected(accepted.error());
  return coordinator::LocalMerged{
      .is_durable = gate_.durable_or_vote(accepted->position, Durability::commit, tag)};
}

Bytes RegisterCopies::stored_page(BytesView key) {
  const auto stored = store_.read(Space::records, key);
  return stored && stored->value ? Bytes(*stored->value) : Bytes();
}

}  // namespace coterie
