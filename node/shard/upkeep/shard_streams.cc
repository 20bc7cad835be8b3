#include "node/shard/upkeep/shard_streams.h"

#include <algorithm>
#include <utility>

namespace coterie {

bool StreamPerformer::is_reachable(NodeId node) const {
  const auto* peer = view_ == nullptr ? nullptr : view_->peer(node);
  const bool is_alive = peer != nullptr && peer->liveness == wire::Liveness::alive;
  return is_alive && parts_.links.is_reachable(node);
}

bool StreamPerformer::ask(NodeId to, const wire::StreamOpen& message, Duration patience,
                          Done<wire::StreamOpenReply> done) {
  return parts_.calls.ask<wire::StreamOpenReply>(to, message, patience, std::move(done));
}

bool StreamPerformer::ask(NodeId to, const wire::StreamBatch& message, Duration patience,
                          Done<wire::StreamBatchReply> done) {
  using Reply = wire::StreamBatchReply;
  // Several batches may arrive in one turn of the loop. Each is stored in a step of its own.
  auto queue = [this, done = std::move(done)](const Result<Reply>& reply) mutable {
    if (!reply) return done(reply);
    parts_.budget.start({}, [frame = wire::encode(*reply, {}), done = std::move(done)]() mutable {
      done(wire::decode<Reply>(BytesView(frame).substr(wire::header_bytes)));
    });
  };
  return parts_.calls.ask<Reply>(to, message, patience, std::move(queue));
}

bool StreamPerformer::stays(PartitionId partition) const {
  return parts_.held.epoch().owns(parts_.self, partition);
}

std::optional<StreamPerformer::Filling> StreamPerformer::filling(PartitionId partition) const {
  if (stays(partition)) {
    const auto* copy = parts_.held.copy(partition);
    if (copy == nullptr || copy->may_lack_data()) return std::nullopt;
    return Filling{};
  }
  const auto known = parts_.held.filling(partition);
  if (!known || parts_.held.is_emptying(partition)) return std::nullopt;
  return Filling{.began_empty = known->began_empty};
}

bool StreamPerformer::is_lost(PartitionId partition) const {
  const auto* copy = parts_.held.copy(partition);
  return copy != nullptr && copy->state() == replica::CopyState::unsure;
}

Result<void> StreamPerformer::adopt_purges(PartitionId partition, Generation generation,
                                           Generation purged) {
  if (!stays(partition)) return parts_.held.adopt_purges(partition, generation, purged);
  // This node was already an owner, so it took part in every purge and has nothing to adopt. Only
  // check its copy: a generation below `purged` means that it was restored from an old state.
  parts_.held.heard_of_purge(partition, purged);
  return {};
}

Result<void> StreamPerformer::keep(PartitionId partition, Generation generation, BytesView key,
                                   BytesView record) {
  auto kept = parts_.copies.keep_streamed(partition, generation, key, record);
  // `outbid` means that this copy refused a streamed register, because it has promised a higher
  // ballot. Skipping the register could lose updates from before the change of owners. So settle()
  // lets the owners vote on the register again, and then the stream can continue.
  if (!kept && kept.error().code == ErrorCode::outbid) parts_.repaired.settle(partition, key);
  return kept;
}

/// Called when a copy has received all records. An unsure copy then answers reads again. A new
/// owner must still wait for the cut-over.
Result<void> StreamPerformer::filled(PartitionId partition) {
  const auto* copy = parts_.held.copy(partition);
  if (copy == nullptr) return fail(ErrorCode::not_owner, "this node has no copy of the partition");
  if (copy->state() == replica::CopyState::filling) return parts_.held.note_filled(partition);
  if (copy->state() != replica::CopyState::unsure) return {};
  // Streams alone cannot make an unsure copy complete if this node stays an owner in a resize. Such
  // a node counts its own copy as one of its sources, so the other sources may not have sent every
  // write that the copy has lost.
  if (stays(partition)) return fail(ErrorCode::unsure, "its copy must be refilled first");
  return parts_.repaired.refilled(partition);
}

void StreamPerformer::when_durable(LogPosition position, std::move_only_function<void()> then) {
  parts_.gate.call(position, std::move(then));
}

ShardStreams::ShardStreams(const Environment& environment,
                           const transfer::Streams::Options& options, Random random)
    : options_(options),
      hints_(environment.hints),
      held_(environment.held),
      budget_(environment.budget),
      on_evidence_(environment.on_evidence),
      copies_(environment.held, environment.copies, environment.store, environment.settle),
      performer_({.self = options.self,
                  .held = environment.held,
                  .copies = environment.copies,
                  .repaired = copies_,
                  .gate = environment.gate,
                  .links = environment.links,
                  .calls = environment.calls,
                  .budget = environment.budget}),
      source_(options.self, environment.store, copies_,
              [this](PartitionId partition) { return held_.fenced(partition); }),
      streams_({.clock = environment.clock,
                .timers = environment.budget,
                .store = environment.store,
                .port = performer_,
                .log = environment.log,
                .on_covered = [this](PartitionId partition) { tell(partition); }},
               options, random),
      hints_alarm_(environment.budget, [this] { watch_hints(); }) {
  held_.set_fence_handler(
      [this](PartitionId partition, ConfigurationNumber /*fenced*/) { tell(partition); });
}

ShardStreams::~ShardStreams() {
  held_.set_fence_handler({});
}

void ShardStreams::set_view(const std::shared_ptr<const RingView>& view) {
  copies_.set_partitions(view->epoch->partitions());
  performer_.set_view(view);
  source_.on_epoch(view->epoch);
  streams_.on_view(view->epoch);
  // Report all durable fences and complete copies to the control loop again, because earlier
  // reports may not have arrived.
  std::vector<wire::PartitionEvidence> known;
  for (const Change& change : view->epoch->changes()) {
    for (const Handover& handover : change.handovers) {
      const auto partition = handover.partition;
      const bool is_here = partition.value % options_.shards == options_.shard.value;
      if (is_here && held_.fenced(partition).value > 0) known.push_back(evidence(partition));
    }
  }
  if (on_evidence_ && !known.empty()) {
    on_evidence_({.shard = options_.shard, .partitions = std::move(known), .keeps = {}});
  }
  const bool leaves = view->epoch->is_leaving(options_.self);
  leaves_since_ = leaves ? std::optional(view->epoch->number()) : std::nullopt;
  if (leaves) watch_hints();
}

/// While this node is leaving the cluster, periodically reports how many hints it still holds.
/// Delivering them all can take a long time if an owner is down.
void ShardStreams::watch_hints() {
  hints_alarm_.cancel();
  if (!leaves_since_) return;
  if (hints_.is_counted()) {
    const ShardEvidence::Keeps now{.epoch = *leaves_since_, .hints = hints_.hints()};
    if (on_evidence_ && told_ != now) {
      on_evidence_({.shard = options_.shard, .partitions = {}, .keeps = now});
    }
    told_ = now;
  }
  hints_alarm_.start(limits::change_poll);
}

wire::PartitionEvidence ShardStreams::evidence(PartitionId partition) const {
  return {.partition = partition,
          .fenced = held_.fenced(partition),
          .covered = streams_.covered(partition),
          .covered_at = streams_.opened(partition)};
}

void ShardStreams::tell(PartitionId partition) const {
  if (!on_evidence_) return;
  on_evidence_({.shard = options_.shard, .partitions = {evidence(partition)}, .keeps = {}});
}

transfer::StreamsStatus ShardStreams::status() const {
  auto out = streams_.status();
  out.serving = source_.sessions();
  const BackgroundBudget::Hold hold = budget_.hold();
  if (out.bound == transfer::StreamBound::sources && hold != BackgroundBudget::Hold::nothing) {
    using enum transfer::StreamBound;
    out.bound = hold == BackgroundBudget::Hold::disk ? disk : clients;
  }
  return out;
}

}  // namespace coterie
