#include "node/shard/upkeep/purge_performer.h"

#include <utility>

#include "base/limits.h"
#include "base/wire/codec.h"

namespace coterie {
namespace {

Result<transfer::PurgeListing> listing_of(const wire::PurgeListReply& reply) {
  transfer::PurgeListing out{.reach = Bytes(reply.reach),
                             .generation = reply.generation,
                             .purged = reply.purged,
                             .actor = reply.actor};
  out.entries.reserve(reply.entries.size());
  for (const auto& entry : reply.entries) {
    out.entries.push_back({.key = Bytes(entry.key), .digest = entry.digest, .what = entry.what});
  }
  return out;
}

Result<Generation> raised_of(const wire::PurgeRaiseReply& reply) {
  return reply.generation;
}

Result<transfer::PurgeCompared> applied_of(const wire::PurgeApplyReply& reply) {
  return transfer::PurgeCompared{.foldable = reply.foldable, .actor = reply.actor};
}

}  // namespace

wire::ReplicaScope PurgePerformer::scope(PartitionId partition, Generation generation) const {
  return {.partition = partition,
          .configuration = view_->epoch->configuration(partition),
          .generation = generation};
}

template <class Reply, class Out, class Message>
void PurgePerformer::ask(NodeId owner, const Message& message, Done<Out> done,
                         Result<Out> (*take)(const Reply& reply)) {
  // Both the callback and the last line of this function need `done`, but only one of them will
  // call it.
  auto shared = std::make_shared<Done<Out>>(std::move(done));
  const auto answered = [shared, take](const Result<Reply>& reply) {
    if (!reply) return (*shared)(std::unexpected(reply.error()));
    (*shared)(take(*reply));
  };
  if (parts_.calls.ask<Reply>(owner, message, limits::purge_patience, answered)) return;
  (*shared)(fail(ErrorCode::unavailable, "the node's peer port cannot be reached"));
}

void PurgePerformer::list(NodeId owner, PartitionId partition, BytesView from,
                          Done<transfer::PurgeListing> done) {
  const wire::PurgeList message{.scope = scope(partition, {}), .from = from};
  if (owner != parts_.self) return ask(owner, message, std::move(done), listing_of);
  auto list = [this, partition, from = Bytes(from), done = std::move(done)]() mutable {
    list_here(partition, from, std::move(done));
  };
  parts_.parked.when_ranges_at_hand(
      parts_.replicas.purges().wanted(message, parts_.clock.passed()),
      [this, list = std::move(list)]() mutable { parts_.budget.serve(std::move(list)); });
}

void PurgePerformer::list_here(PartitionId partition, BytesView from,
                               Done<transfer::PurgeListing> done) {
  const wire::PurgeList message{.scope = scope(partition, {}), .from = from};
  auto found = parts_.replicas.purges().list(message, parts_.clock.passed());
  if (!found) return done(std::unexpected(found.error()));
  for (const Bytes& key : found->untidy) parts_.settle(partition, key);
  parts_.gate.call(found->rests.position,
                   [listing = std::move(found->listing), done = std::move(done)]() mutable {
                     done(std::move(listing));
                   });
}

void PurgePerformer::raise(NodeId owner, PartitionId partition, const Raise& to,
                           Done<Generation> done) {
  const wire::PurgeRaise message{
      .scope = scope(partition, to.generation), .purged = to.purged, .actor = to.actor};
  if (owner != parts_.self) return ask(owner, message, std::move(done), raised_of);
  const auto raised = parts_.replicas.raise(message);
  if (!raised) return done(std::unexpected(raised.error()));
  parts_.gate.call(raised->position, [reached = raised->generation,
                                      done = std::move(done)]() mutable { done(reached); });
}

void PurgePerformer::apply(NodeId owner, PartitionId partition, Generation generation,
                           std::span<const transfer::PurgeEntry> entries, bool may_fold,
                           Done<transfer::PurgeCompared> done) {
  wire::PurgeApply message{
      .scope = scope(partition, generation), .entries = {}, .may_fold = may_fold};
  message.entries.reserve(entries.size());
  for (const auto& entry : entries) {
    message.entries.push_back({.key = entry.key, .digest = entry.digest, .what = entry.what});
  }
  if (owner != parts_.self) return ask(owner, message, std::move(done), applied_of);
  const auto purged = parts_.replicas.purges().apply(message, parts_.clock.passed());
  if (!purged) return done(std::unexpected(purged.error()));
  parts_.gate.call(purged->rests.position,
                   [compared = purged->compared, done = std::move(done)]() mutable {
                     done(std::move(compared));
                   });
}

WallTime PurgePerformer::wall_now() const {
  return parts_.clock.wall_now();
}

bool PurgePerformer::is_alive(NodeId node) const {
  const auto* peer = view_->peer(node);
  return peer != nullptr && peer->liveness == wire::Liveness::alive;
}

}  // namespace coterie
