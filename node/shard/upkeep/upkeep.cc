#include "node/shard/upkeep/upkeep.h"

#include <utility>

namespace coterie {
namespace {

transfer::Handoff::Options handoff_of(NodeId self, transfer::Handoff::Options options) {
  options.self = self;
  return options;
}

BucketSweep::Parts sweep_parts(const Upkeep::Parts& parts, transfer::Handoff& handoff) {
  return {.clock = parts.clock,
          .timers = parts.budget,
          .store = parts.store,
          .writer = parts.replicas.held().writer(),
          .log = parts.log,
          .handoff = handoff};
}

transfer::Purge::Options purge_options(const Upkeep::PurgeOptions& options, NodeId self,
                                       ShardIndex shard, std::uint16_t shards) {
  return {.self = self,
          .shard = shard,
          .shards = shards,
          .is_enabled = options.is_enabled,
          .interval = options.interval,
          .longest_interval = options.longest_interval};
}

sizes::Surveys::Parts survey_parts(const Upkeep::Parts& parts, NodeId self, ShardIndex shard,
                                   std::uint16_t shards) {
  return {.self = self,
          .shard = shard,
          .shards = shards,
          .clock = parts.clock,
          .timers = parts.timers,
          .store = parts.store,
          .held = parts.replicas.held(),
          .calls = parts.shard_calls};
}

}  // namespace

Upkeep::Upkeep(const Parts& parts, NodeId self, ShardIndex shard, std::uint16_t shards,
               const Options& options, Random random)
    : self_(self),
      schedule_(parts.replicas.held().writer().purge_schedule()),
      handoff_performer_(
          {parts.clock, parts.replicas.copies(), parts.links, parts.calls, parts.admission}),
      handoff_({.clock = parts.clock,
                .timers = parts.timers,
                .store = parts.store,
                .records = parts.replicas.hints(),
                .port = handoff_performer_,
                .log = parts.log,
                .on_marks = [this] { repair_.anti_entropy().look_at_marks(); }},
               handoff_of(self, options.handoff), random.fork()),
      purge_performer_({.self = self,
                        .clock = parts.clock,
                        .replicas = parts.replicas,
                        .gate = parts.gate,
                        .calls = parts.calls,
                        .parked = parts.parked,
                        .budget = parts.budget,
                        .settle = parts.settle}),
      purge_(parts.budget.freeing(), purge_performer_,
             purge_options(options.purge, self, shard, shards)),
      repair_({.clock = parts.clock,
               .budget = parts.budget,
               .store = parts.store,
               .held = parts.replicas.held(),
               .copies = parts.replicas.copies(),
               .calls = parts.calls,
               .log = parts.log,
               .begin_stream = [this](PartitionId copy) { streams_.streams().refill(copy); },
               .is_streamed = [this](PartitionId copy) { return streams_.streams().refills(copy); },
               .marks = [this] { return handoff_.needs_repair(); },
               .repaired = [this](const transfer::NeedsRepair& mark) { handoff_.repaired(mark); },
               .may_lack = [this](PartitionId copy, NodeId owner) { handoff_.mark(copy, owner); },
               .settle = parts.settle},
              {.self = self,
               .shard = shard,
               .anti_entropy = options.anti_entropy,
               .scrub = options.scrub,
               .has_run_before = options.has_run_before},
              random.fork()),
      streams_({.clock = parts.clock,
                .budget = parts.budget,
                .store = parts.store,
                .held = parts.replicas.held(),
                .copies = parts.replicas.copies(),
                .gate = parts.gate,
                .links = parts.links,
                .calls = parts.calls,
                .log = parts.log,
                .hints = parts.replicas.hints(),
                .on_evidence = parts.on_evidence,
                .settle = parts.settle},
               {.self = self,
                .shard = shard,
                .shards = shards,
                .bytes_a_second = options.stream_bytes_a_second},
               random.fork()),
      tender_({parts.clock, parts.budget.freeing(), parts.store}, parts.replicas.held()),
      sweep_(sweep_parts(parts, handoff_), shard),
      sizes_(survey_parts(parts, self, shard, shards)) {
  schedule_.set_on_urgent([this](PartitionId partition) { purge_.hurry(partition); });
}

Upkeep::~Upkeep() {
  schedule_.set_on_urgent(nullptr);
}

void Upkeep::set_view(const std::shared_ptr<const RingView>& view) {
  const bool has_new_epoch = view_ == nullptr || view_->epoch != view->epoch;
  view_ = view;
  handoff_performer_.set_view(view);
  handoff_.on_view(view->epoch);
  purge_performer_.set_view(view);
  sizes_.set_view(view);
  if (has_new_epoch) purge_.set_epoch(view->epoch);
  if (has_new_epoch) sweep_.set_epoch(view->epoch);
}

void Upkeep::set_view_of_senders() {
  streams_.set_view(view_);
  repair_.set_view(view_);
}

/// Marks the new copy for a comparison with all other owners, because one of them may lack writes.
/// This node has just become an owner, so it has no hints that say which owner missed what.
void Upkeep::on_gained(PartitionId partition, const Epoch& epoch) {
  for (const auto owner : epoch.owners(partition)) {
    if (owner != self_) handoff_.mark(partition, owner);
  }
}

}  // namespace coterie
