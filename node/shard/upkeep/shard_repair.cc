#include "node/shard/upkeep/shard_repair.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "node/shard/copies/key_bucket.h"
#include "ring/sites.h"

namespace coterie {

const replica::PartitionCopy* ShardCopies::copy(PartitionId partition) const {
  return held_.copy(partition);
}

std::uint64_t ShardCopies::agreed_ms() const {
  if (clock_ == nullptr || !clock_->is_agreed()) return 0;
  return static_cast<std::uint64_t>(clock_->wall_now().time_since_epoch().count());
}

Resolver ShardCopies::resolver_of(BytesView key) const {
  return coterie::resolver_of(held_.epoch(), key);
}

Result<void> ShardCopies::keep(PartitionId partition, Generation generation, BytesView key,
                               BytesView record, bool replaces_damaged) {
  return copies_.keep(partition, generation, key, record, replaces_damaged);
}

Result<void> ShardCopies::drop_damaged(PartitionId partition, BytesView key) {
  return copies_.drop_damaged(partition, key);
}

Result<void> ShardCopies::refilled(PartitionId partition) {
  // held_.refilled() records that the repaired copy must not vote on registers yet. Call it before
  // clearing the store's damage flag, or a crash in between would let the copy vote.
  const auto refilled = held_.refilled(partition);
  if (!refilled) return std::unexpected(refilled.error());
  const auto damaged = store_.status().damaged;
  if (std::ranges::find(damaged, partition) == damaged.end()) return {};
  const auto cleared = store_.clear_damage(partition);
  if (!cleared) return std::unexpected(cleared.error());
  return {};
}

void ShardCopies::note_damaged(PartitionId partition, BytesView key) {
  held_.note_damaged(partition, key);
}

void ShardCopies::heard_of_purge(PartitionId partition, Generation purged) {
  held_.heard_of_purge(partition, purged);
}

template <class Reply, class Message>
bool PeerOwners::send(NodeId to, const Message& message, Done<Reply> done) {
  return calls_.ask<Reply>(
      to, message, limits::comparison_patience,
      [this, done = std::move(done)](Result<Reply> reply) mutable {
        const Instant began = clock_.now();
        done(std::move(reply));
        answered_(began);
      },
      &bytes_);
}

/// Before an unsure copy is compared, this asks the other owner about its last purge. A copy that
/// has missed one must be emptied. If that came to light only after the refill, the copy would
/// count for a while and then drop out again, perhaps when another owner has been stopped.
bool PeerOwners::ask(NodeId to, const wire::TreeRoots& message, Done<wire::TreeRootsReply> done) {
  struct Waiting {
    wire::TreeRoots message;
    Done<wire::TreeRootsReply> done;
    std::size_t questions = 0;
    bool are_roots_old = false;
  };
  const auto waiting = std::make_shared<Waiting>(Waiting{message, std::move(done)});
  const auto ask_roots = [this, to, waiting] {
    return !waiting->are_roots_old &&
           send<wire::TreeRootsReply>(to, waiting->message,
                                      [waiting](auto reply) { waiting->done(std::move(reply)); });
  };
  for (const wire::TreeRoot& root : message.roots) {
    const auto* copy = held_.copy(root.partition);
    if (copy == nullptr || copy->state() != replica::CopyState::unsure) continue;
    const auto take = [this, root, waiting, ask_roots](const Result<wire::PurgeListReply>& reply) {
      const auto emptied = held_.counters().destroyed_copies;
      if (reply) held_.heard_of_purge(root.partition, reply->purged);
      if (held_.counters().destroyed_copies != emptied && root.hash != 0) {
        waiting->are_roots_old = true;
      }
      if (--waiting->questions > 0 || ask_roots()) return;
      waiting->done(fail(ErrorCode::unavailable, "the comparison must begin again"));
    };
    // The list begins at the end of the partition, because its entries are not needed.
    const KeyRange range = range_of(root.partition, held_.epoch().partitions());
    const wire::PurgeList question{
        .scope = {.partition = root.partition, .configuration = root.configuration},
        .from = range.to};
    if (send<wire::PurgeListReply>(to, question, take)) ++waiting->questions;
  }
  return waiting->questions > 0 || ask_roots();
}

bool PeerOwners::ask(NodeId to, const wire::TreeCells& message, Done<wire::TreeCellsReply> done) {
  return send<wire::TreeCellsReply>(to, message, std::move(done));
}

bool PeerOwners::ask(NodeId to, const wire::RangeDigests& message,
                     Done<wire::RangeDigestsReply> done) {
  return send<wire::RangeDigestsReply>(to, message, std::move(done));
}

bool PeerOwners::ask(NodeId to, const wire::RangePieces& message,
                     Done<wire::RangePiecesReply> done) {
  return send<wire::RangePiecesReply>(to, message, std::move(done));
}

bool PeerOwners::ask(NodeId to, const wire::ReplicaRecords& message,
                     Done<wire::ReplicaRecordsReply> done) {
  return send<wire::ReplicaRecordsReply>(to, message, std::move(done));
}

bool PeerOwners::ask(NodeId to, const wire::ReplicaWrite& write,
                     Done<wire::ReplicaWriteReply> done) {
  // After a flush, the other owner refuses a register that comes without the current flush step.
  wire::ReplicaWrite message = write;
  const Bucket* bucket = bucket_of(held_.epoch(), message.key);
  if (bucket != nullptr) message.flush_step = bucket->flush_step;
  if (!calls_.relays().is_far(to) || message.record.size() > limits::bundled_frame_bytes) {
    return send<wire::ReplicaWriteReply>(to, message, std::move(done));
  }
  // The other owners in that site probably lack the record, too.
  const auto site = holders_beside(*view_->epoch, message.scope.partition, to);
  bytes_ += message.key.size() + message.record.size();
  const auto kept = std::make_shared<Done<wire::ReplicaWriteReply>>(std::move(done));
  const auto stored = [this, to, kept](NodeId owner, const Result<void>& answer) {
    if (owner != to) return;
    const Instant began = clock_.now();
    (*kept)(answer ? Result<wire::ReplicaWriteReply>() : std::unexpected(answer.error()));
    answered_(began);
  };
  return calls_.relay(site, message, limits::comparison_patience, stored);
}

std::optional<std::uint16_t> PeerOwners::shards_of(NodeId node) const {
  const auto* peer = view_ == nullptr ? nullptr : view_->peer(node);
  if (peer == nullptr || peer->meta.shards == 0) return std::nullopt;
  return peer->meta.shards;
}

ShardRepair::ShardRepair(const Environment& environment, const Options& options, Random random)
    : marks_(environment.marks),
      repaired_(environment.repaired),
      held_(environment.held),
      copies_(environment.held, environment.copies, environment.store, environment.settle,
              environment.is_streamed),
      others_(environment.clock, environment.calls, environment.held,
              [this, &budget = environment.budget](Instant began) {
                budget.charge(began);
                anti_entropy_.on_answer(began);
              }),
      answers_(environment.store, copies_),
      anti_entropy_(
          {.clock = environment.clock,
           .timers = environment.budget,
           .store = environment.store,
           .copies = copies_,
           .others = others_,
           .made_equal = [this](PartitionId partition, NodeId other,
                                Instant began) { on_made_equal(partition, other, began); },
           .marks = [this](Instant now) { return read_marks(now); },
           .may_lack = environment.may_lack,
           .begin_stream = environment.begin_stream},
          {.self = options.self,
           .schedule = options.anti_entropy,
           .has_run_before = options.has_run_before},
          random),
      scrub_({.clock = environment.clock,
              .timers = environment.budget,
              .store = environment.store,
              .copies = copies_,
              .log = environment.log,
              .waiting = [this] { return anti_entropy_.damaged_waiting(); }},
             {.shard = options.shard, .schedule = options.scrub, .salt = options.self.low}) {
  copies_.set_clock(environment.clock);
  held_.set_damage_handler(
      [this](PartitionId partition, BytesView key) { anti_entropy_.on_damaged(partition, key); });
}

ShardRepair::~ShardRepair() {
  held_.set_damage_handler({});
}

void ShardRepair::set_view(const std::shared_ptr<const RingView>& view) {
  others_.set_view(view);
  copies_.set_partitions(view->epoch->partitions());
  std::vector<NodeId> alive;
  for (const auto& peer : view->peers) {
    if (peer.liveness == wire::Liveness::alive) alive.push_back(peer.node);
  }
  // A node that has left keeps its last announcement, but delivers no more hints.
  anti_entropy_.note_backlog(std::ranges::any_of(view->peers, [&view](const PeerView& peer) {
    return peer.liveness == wire::Liveness::alive && peer.meta.unconfirmed_since.has_value() &&
           view->epoch->member(peer.node) != nullptr;
  }));
  anti_entropy_.set_rate(view->epoch->contents().rates.repair_bytes);
  anti_entropy_.on_view(view->epoch, alive);
  scrub_.on_view();
}

std::vector<transfer::NeedsRepair> ShardRepair::read_marks(Instant now) {
  auto marks = marks_();
  marked_.clear();
  for (const auto& mark : marks) {
    marked_[{mark.partition, mark.target}] = {.mark = mark, .read_at = now};
  }
  return marks;
}

void ShardRepair::on_made_equal(PartitionId partition, NodeId other, Instant began) {
  const auto marked = marked_.find({partition, other});
  if (marked == marked_.end() || began < marked->second.read_at) return;
  repaired_(marked->second.mark);
  marked_.erase(marked);
}

}  // namespace coterie
