#include "node/shard/copies/fallback_copies.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/limits.h"
#include "node/replica/merge.h"
#include "node/replica/mint.h"
#include "node/replica/read.h"
#include "node/shard/copies/key_bucket.h"
#include "node/shard/copies/purge_states.h"
#include "storage/records/aliases.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie {
namespace {

/// The generation for answers that contain no record. Such an answer cannot bring back purged data,
/// so it gets the maximum value and is never rejected as outdated.
constexpr Generation of_nothing{UINT64_MAX};

/// This key in `meta` exists if the store has lost data in the first epoch.
constexpr BytesView forgot_purges_key = "p";
constexpr EpochNumber epoch_of_birth{.lineage = 1, .number = 1};

/// Returns true if the context of the record names a dot that this copy's actor has not created
/// yet. This happens if a client made up a context and another fallback accepted it.
bool names_later_dot(const replica::PartitionCopy& copy, BytesView key, BytesView record) {
  const auto decoded = decode_record(key, record);
  return decoded && highest_of_aliases(decoded->context, copy.actor()) > copy.last_sequence();
}

}  // namespace

FallbackCopies::FallbackCopies(Store& store, DurableGate& gate, transfer::RecordHints& hints,
                               Random random)
    : store_(store), gate_(gate), hints_(hints), random_(random) {
  hints_.on_erased([this](PartitionId partition) { redraw(partition); });
}

void FallbackCopies::set_epoch(std::shared_ptr<const Epoch> epoch, NodeId self) {
  epoch_ = std::move(epoch);
  self_ = self;
  knows_all_purges_ = epoch_->number() == epoch_of_birth && !note_loss();
  std::erase_if(copies_, [this](const auto& entry) { return epoch_->holds(self_, entry.first); });
  for (auto& [partition, copy] : copies_) {
    copy.raise_configuration(epoch_->configuration(partition));
  }
}

bool FallbackCopies::note_loss() {
  const auto noted = store_.get(Space::meta, forgot_purges_key);
  if (!noted || *noted) return true;
  if (store_.status().damaged.empty()) return false;
  Write write{
      .space = Space::meta, .key = Bytes(forgot_purges_key), .value = Bytes(), .frees_room = true};
  (void)store_.append(std::span(&write, 1));  // a store that refuses this cannot be repaired either
  return true;
}

bool FallbackCopies::may_lag(PartitionId partition) const {
  const auto asked = asked_in_.find(partition);
  return asked == asked_in_.end() ? !knows_all_purges_ : asked->second != epoch_->number();
}

void FallbackCopies::redraw(PartitionId partition) {
  const auto copy = copies_.find(partition);
  if (copy != copies_.end()) copy->second.redraw(ActorId{random_.next()});
}

Result<replica::PartitionCopy*> FallbackCopies::find(const wire::ReplicaScope& scope,
                                                     replica::Use use) {
  if (stopped_) return fail(ErrorCode::unavailable, *stopped_);
  const PartitionId partition = scope.partition;
  if (partition.value >= epoch_->partitions() || epoch_->holds(self_, partition)) {
    return fail(ErrorCode::not_owner,
                "this node is not a fallback for the partition; fetch the ring again");
  }
  if (!hints_.is_counted()) {
    return fail(ErrorCode::unsure,
                "this node has just started and still counts its hints; try again later");
  }
  auto at = copies_.find(partition);
  if (at == copies_.end()) {
    const auto stored = load_purge_state(store_, partition);
    if (!stored) return std::unexpected(stored.error());
    // As a fallback, use the generation of the last applied purge. `stored->generation` may be too
    // high: if this node was once an owner, it can exceed the present owners' generation. They
    // would then wrongly conclude that their copies were restored from an old state.
    const Generation raised = stored->purged;
    const ActorId actor{random_.next()};
    at = copies_.try_emplace(partition, partition, actor, epoch_->configuration(partition), raised)
             .first;
    // From now on, refuse records that were read under a lower generation. Otherwise such a record
    // could be stored as a hint after this node has confirmed, during a purge, that it holds no
    // hints.
    at->second.raise_purged(raised);
  }
  if (auto checked = replica::check_scope(&at->second, scope, use); !checked) {
    return std::unexpected(checked.error());
  }
  return &at->second;
}

Result<void> FallbackCopies::check_staying() const {
  if (!epoch_->is_leaving(self_)) return {};
  return fail(ErrorCode::unavailable,
              "this node is leaving the cluster and stores no more writes for other nodes");
}

Result<coordinator::LocalMinted> FallbackCopies::mint(const wire::ReplicaScope& scope,
                                                      const coordinator::LocalPut& put,
                                                      coordinator::Tag tag) {
  if (auto stays = check_staying(); !stays) return std::unexpected(std::move(stays.error()));
  const auto found = find(scope, replica::Use::mint);
  if (!found) return std::unexpected(found.error());
  auto& copy = **found;
  const auto held = hints_.find(scope.partition, put.key);
  if (!held) return std::unexpected(held.error());
  auto local = held->record.empty() ? std::nullopt : std::optional<BytesView>(held->record);
  Generation generation = copy.generation();
  if (local) generation = std::min(generation, held->generation);
  // A sloppy read promises nothing. So the write does without a result that it cannot use.
  const auto seen = put.seen.record.empty() || put.seen.generation < copy.purged()
                        ? replica::Merged{}
                        : replica::merge(copy, put.key, local, put.seen.record, {put.resolver})
                              .value_or(replica::Merged{});
  if (seen.outcome != replica::MergeOutcome::unchanged) {
    local = seen.outcome == replica::MergeOutcome::take_merged ? BytesView(seen.record)
                                                               : put.seen.record;
    generation = std::min(generation, put.seen.generation);
  }
  if (held->is_damaged || seen.forgot_own_dot ||
      (local && names_later_dot(copy, put.key, *local))) {
    redraw(scope.partition);
  }
  // A fallback does not know what the owners have purged.
  const Timestamp forgotten{copy.generation().value == 0 && !may_lag(scope.partition) ? 0
                                                                                      : UINT64_MAX};
  auto minted = replica::mint(copy, hybrid_clock_, put.key, local, mint_request(put, 0, forgotten));
  if (!minted) return std::unexpected(minted.error());
  LogPosition position = held->rests_on;
  minted_ = minted->is_known ? Bytes(*local) : std::move(minted->record);
  if (!minted->is_known || seen.outcome != replica::MergeOutcome::unchanged) {
    const auto kept = hints_.keep({.target = put.intended,
                                   .partition = scope.partition,
                                   .key = put.key,
                                   .record = minted_,
                                   .generation = generation,
                                   .owners = put.owners,
                                   .may_lag = may_lag(scope.partition)},
                                  put.now);
    if (!kept) {
      redraw(scope.partition);
      return std::unexpected(kept.error());
    }
    position = *kept;
    ++counters_.minted;
  }
  return coordinator::LocalMinted{
      .record = minted_,
      .context = std::move(minted->context),
      .generation = generation,
      .dot = minted->dot,
      .timestamp = minted->timestamp,
      .siblings = minted->siblings,
      .is_durable = gate_.durable_or_vote(position, put.durability, tag),
      .outcomes = std::move(minted->outcomes)};
}

Result<coordinator::LocalMerged> FallbackCopies::merge(const wire::ReplicaScope&, BytesView,
                                                       BytesView, Resolver, coordinator::Tag) {
  return fail(ErrorCode::refused, "a fallback does not accept repairs");
}

Result<coordinator::LocalRead> FallbackCopies::read(const wire::ReplicaScope& scope, BytesView key,
                                                    std::optional<Durability> durability,
                                                    coordinator::Tag tag) {
  return to_coordinator(read(wire::ReplicaRead{.scope = scope, .key = key, .stands_in = true}),
                        durability, tag, gate_);
}

Result<coordinator::LocalScan> FallbackCopies::scan(const wire::ReplicaScan& message,
                                                    coordinator::Tag tag) {
  return to_coordinator(scan(message), tag, gate_);
}

/// Another fallback has refused a write, because it knows a later purge. New hints get that
/// generation. Existing hints keep theirs, because the purge may still be waiting for them.
void FallbackCopies::heard_of_purge(PartitionId partition, Generation purged) {
  const auto at = copies_.find(partition);
  if (at != copies_.end() && at->second.generation() < purged) at->second.raise_generation(purged);
}

Result<RestsOn> FallbackCopies::write(const wire::ReplicaWrite& message, NodeId from,
                                      WallTime now) {
  const auto found = find(message.scope, replica::Use::write);
  if (!found) return std::unexpected(found.error());
  if (auto stays = check_staying(); !stays) return std::unexpected(std::move(stays.error()));
  const auto* bucket = bucket_of(*epoch_, message.key);
  if (bucket == nullptr || !bucket->sloppy) {
    return fail(ErrorCode::refused, "the bucket is strict, so fallbacks do not store its writes");
  }
  if (!epoch_->holds(message.intended, message.scope.partition)) {
    return fail(ErrorCode::not_owner,
                "the node for which this write is meant does not own the key");
  }
  if (auto ready = check_backlog(store_); !ready) return std::unexpected(ready.error());
  const bool is_from_owner = epoch_->holds(from, message.scope.partition);
  const auto kept = hints_.keep({.target = message.intended,
                                 .partition = message.scope.partition,
                                 .key = message.key,
                                 .record = message.record,
                                 .generation = message.scope.generation,
                                 .owners = message.owners,
                                 .may_lag = !is_from_owner && may_lag(message.scope.partition)},
                                now);
  if (!kept) return std::unexpected(kept.error());
  ++counters_.kept;
  return RestsOn{.position = *kept,
                 .durability = acknowledged_when(message.durability),
                 .generation = (*found)->generation()};
}

Result<CopyRead> FallbackCopies::read(const wire::ReplicaRead& message) {
  if (!message.stands_in) {
    return fail(ErrorCode::not_owner, "this node does not own the key; fetch the ring");
  }
  const auto found = find(message.scope, replica::Use::read);
  if (!found) return std::unexpected(found.error());
  ++counters_.reads;
  auto held = hints_.find(message.scope.partition, message.key);
  if (!held) return std::unexpected(held.error());
  const auto digest = replica::read_digest(
      message.key, held->record.empty() ? std::nullopt : std::optional<BytesView>(held->record));
  if (!digest) return std::unexpected(digest.error());
  CopyRead out{.digest = *digest,
               .rests = {.position = held->rests_on,
                         .durability = durability_of(*epoch_, message.key),
                         .generation = held->record.empty() ? of_nothing : held->generation}};
  if (!message.digest_only) out.record = std::move(held->record);
  return out;
}

Result<CopyPage> FallbackCopies::scan(const wire::ReplicaScan& message) {
  if (!message.stands_in) {
    return fail(ErrorCode::not_owner, "this node does not own the key; fetch the ring");
  }
  const auto found = find(message.scope, replica::Use::read);
  if (!found) return std::unexpected(found.error());
  const auto keys = hints_.keys(message.scope.partition, message.from, message.to,
                                page_records(message.limit_records), message.descends);
  if (!keys) return std::unexpected(keys.error());
  CopyPage out{.is_truncated = keys->is_truncated,
               .rests = {.position = store_.last(), .generation = of_nothing}};
  std::size_t bytes = 0;
  for (const auto& key : keys->keys) {
    auto held = hints_.find(message.scope.partition, key);
    if (!held) return std::unexpected(held.error());
    if (held->record.empty()) continue;
    bytes += key.size() + held->record.size();
    if (!out.entries.empty() && bytes > limits::scan_page_bytes) {
      out.is_truncated = true;
      break;
    }
    out.rests.generation = std::min(out.rests.generation, held->generation);
    out.entries.push_back({.key = key, .record = std::move(held->record)});
  }
  // A truncated page must have an entry, because the next page begins after the last entry.
  if (out.entries.empty() && out.is_truncated) {
    return fail(ErrorCode::unsure, "the first hints in this range cannot be read");
  }
  return out;
}

Result<void> FallbackCopies::check_delivered(PartitionId partition) const {
  if (!hints_.is_counted()) return fail(ErrorCode::unavailable, "it still counts its hints");
  const auto held = hints_.hints_of_partition(partition);
  if (held == 0) return {};
  return fail(ErrorCode::unavailable,
              "it still keeps " + std::to_string(held) + " hints with writes for the owners");
}

Result<RestsOn> FallbackCopies::purge_raise(const wire::PurgeRaise& message) {
  const auto found = find(message.scope, replica::Use::read);
  if (!found) return std::unexpected(found.error());
  auto& copy = **found;
  const PartitionId partition = message.scope.partition;
  if (auto clear = check_delivered(partition); !clear) return std::unexpected(clear.error());
  if (message.scope.generation > copy.purged()) {
    copy.raise_purged(message.scope.generation);
    Write write =
        purge_state_write(partition, {.generation = copy.purged(), .purged = copy.purged()});
    if (auto kept = store_.append(std::span(&write, 1)); !kept) {
      return std::unexpected(kept.error());
    }
  }
  asked_in_[partition] = epoch_->number();
  // The answer says that this node keeps no hints of the partition. The last hint may have been
  // erased a moment ago, and a crash could bring it back. So the answer must wait until the log is
  // synced.
  return RestsOn{.position = store_.last(), .generation = copy.generation()};
}

}  // namespace coterie
