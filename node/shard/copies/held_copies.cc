#include "node/shard/copies/held_copies.h"

#include <algorithm>

#include "base/planted.h"
#include "node/replica/catch_up.h"
#include "node/shard/copies/key_bucket.h"
#include "ring/bucket_kinds.h"
#include "ring/transition/configuration.h"

namespace coterie {

HeldCopies::HeldCopies(Store& store, DurableGate& gate, Random random, std::uint64_t power_loss)
    : store_(store),
      writer_(store),
      random_(random),
      fences_(store, gate,
              [this](PartitionId partition, ConfigurationNumber configuration) {
                on_fence_durable(partition, configuration);
              }),
      doubt_(store, power_loss),
      purges_(store, writer_),
      votes_(store),
      left_(store, writer_, fences_) {}

void HeldCopies::set_epoch(std::shared_ptr<const Epoch> epoch, NodeId self, ShardIndex shard,
                           std::uint16_t shards, Instant now) {
  const bool may_have_shrunk =
      epoch_ != nullptr && (epoch->replicas() < epoch_->replicas() ||
                            !std::ranges::equal(epoch->sites(), epoch_->sites()));
  epoch_ = std::move(epoch);
  writer_.slices().set_epoch(epoch_);
  const bool is_start = by_partition_.empty();
  by_partition_.resize(epoch_->partitions());
  self_ = self;
  const auto damaged = store_.status().damaged;
  for (const auto partition : epoch_->partitions_held_by(self)) {
    if (partition.value % shards == shard.value) hold(partition, damaged, now);
  }
  if (is_start && doubt_.exists(*epoch_)) {
    for (auto& [partition, copy] : copies_) copy.set_doubt(!doubt_.has_ended(partition));
  }
  let_go(shard, shards, is_start);
  for (auto& [partition, copy] : copies_) {
    // After a power loss, a copy is normally compared with the other copies first. An owner
    // that is the only one, or the last that is not removed, serves the records that it has.
    if (copy.is_in_doubt() && replica::catch_up_sources(*epoch_, partition, self).empty())
      (void)doubt_.end(copy);
    if (copy.must_catch_up() && replica::catch_up_sources(*epoch_, partition, self).empty())
      (void)votes_.note_caught_up(copy);
    // After the number of copies was lowered, ask anti-entropy to compare the remaining ones. They
    // may have missed writes for which only a former owner had hints.
    if (may_have_shrunk && on_gained_) on_gained_(partition);
  }
  if (has_work() && on_work_) on_work_();
}

Result<void> HeldCopies::check_serving() const {
  if (stopped_) return fail(ErrorCode::unavailable, *stopped_);
  return {};
}

Result<replica::PartitionCopy*> HeldCopies::find(const wire::ReplicaScope& scope, replica::Use use,
                                                 Durability of) {
  if (stopped_) return fail(ErrorCode::unavailable, *stopped_);
  auto* copy = find(scope.partition);
  if (auto checked = replica::check_scope(copy, scope, use, of); !checked) {
    return std::unexpected(std::move(checked.error()));
  }
  return copy;
}

Result<replica::PartitionCopy*> HeldCopies::find_voter(const wire::ReplicaScope& scope,
                                                       replica::Use use) {
  auto copy = find(scope, use);
  if (!copy) return copy;
  if (auto fine = votes_.check(**copy); !fine) return std::unexpected(std::move(fine.error()));
  return copy;
}

replica::PartitionCopy* HeldCopies::unsure(const wire::ReplicaScope& scope) {
  auto* copy = find(scope.partition);
  return !stopped_ && copy != nullptr && replica::may_keep(*copy, scope) ? copy : nullptr;
}

std::vector<PartitionId> HeldCopies::unsure_partitions() const {
  std::vector<PartitionId> out;
  for (const auto& [partition, copy] : copies_) {
    if (copy.state() == replica::CopyState::unsure) out.push_back(partition);
  }
  return out;
}

std::size_t HeldCopies::copies_in_doubt() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(copies_, [](const auto& entry) { return entry.second.is_in_doubt(); }));
}

std::vector<PartitionId> HeldCopies::partitions_without_votes() const {
  std::vector<PartitionId> out;
  if (epoch_ == nullptr || !has_linearizable(epoch_->buckets())) return out;
  for (const auto& [partition, copy] : copies_) {
    const bool is_sure = copy.state() != replica::CopyState::unsure;
    if (is_sure && (votes_.needs_fence(copy) || copy.must_catch_up())) out.push_back(partition);
  }
  return out;
}

std::vector<PartitionId> HeldCopies::partitions_catching_up(
    std::vector<PartitionId> without_votes) const {
  std::erase_if(without_votes,
                [this](PartitionId partition) { return votes_.needs_fence(*copy(partition)); });
  return without_votes;
}

/// Pauses voting for an unsure copy, which may have forgotten a ballot that it promised. The pause
/// is stored on disk. Call this before the copy leaves the `unsure` state.
Result<void> HeldCopies::pause_votes(replica::PartitionCopy& copy) {
  const bool may_have_promised = copy.state() == replica::CopyState::unsure &&
                                 (epoch_->replicas() > 1 || epoch_->is_resizing()) &&
                                 has_linearizable(epoch_->buckets());
  return may_have_promised ? votes_.begin(copy) : Result<void>();
}

Result<void> HeldCopies::note_dropped(replica::PartitionCopy& copy, BytesView key) {
  const Bucket* bucket = bucket_of(*epoch_, key);
  const bool may_have_promised = bucket != nullptr && bucket->kind == BucketKind::linearizable &&
                                 (epoch_->replicas() > 1 || epoch_->is_resizing());
  return may_have_promised ? votes_.begin(copy) : Result<void>();
}

void HeldCopies::redraw(replica::PartitionCopy& copy) {
  copy.redraw(ActorId{random_.next()});
  ++counters_.actors_redrawn;
}

std::unexpected<Error> HeldCopies::damaged(replica::PartitionCopy& copy, BytesView key,
                                           const Error& error) {
  if (error.code == ErrorCode::corrupt ||
      (error.code == ErrorCode::unsure && error.reason != ErrorReason::not_repeatable)) {
    ++counters_.damaged_records;
    redraw(copy);
    if (on_damage_) on_damage_(copy.partition(), key);
    return fail(ErrorCode::unsure, "this copy of the record is damaged: " + error.message);
  }
  return std::unexpected(error);
}

void HeldCopies::note_damaged(PartitionId partition, BytesView key) {
  if (auto* copy = find(partition)) {
    (void)damaged(*copy, key, {.code = ErrorCode::corrupt, .message = "its checksum is bad"});
  }
}

std::optional<HeldCopies::Filling> HeldCopies::filling(PartitionId partition) const {
  const auto fence = fences_.newest(partition);
  if (!fence.is_filling) return std::nullopt;
  return Filling{.change = fence.gained_in, .began_empty = began_empty_.contains(partition)};
}

/// A copy must not count as complete while a crash could still lose records of a stream.
Result<void> HeldCopies::check_streamed(PartitionId partition) {
  const auto streamed = streamed_.find(partition);
  if (streamed == streamed_.end()) return {};
  if (store_.checkpointed() < streamed->second && !is_planted("refill before checkpoint")) {
    store_.request_checkpoint();
    return fail(ErrorCode::unsure, "the new records of this copy are not stored yet; try again");
  }
  streamed_.erase(streamed);
  return {};
}

Result<void> HeldCopies::note_filled(PartitionId partition) {
  if (auto stored = check_streamed(partition); !stored) return stored;
  const auto cleared = store_.clear_damage(partition);
  if (!cleared) return std::unexpected(cleared.error());
  return {};
}

replica::CopyState HeldCopies::sound_state(PartitionId partition) const {
  return filling(partition) ? replica::CopyState::filling : replica::CopyState::full;
}

KeyRange HeldCopies::range(PartitionId partition) const {
  return range_of(partition, epoch_->partitions());
}

void HeldCopies::on_fence_durable(PartitionId partition, ConfigurationNumber configuration) {
  if (left_.contains(partition) && transition::may_delete_copy(epoch_->at(partition), self_)) {
    left_.allow_erasing(partition);
    if (on_work_) on_work_();
  }
  if (on_fenced_) on_fenced_(partition, configuration);
}

/// Makes sure that this node holds a copy of `partition`, which the epoch assigns to this node.
void HeldCopies::hold(PartitionId partition, const std::vector<PartitionId>& damaged, Instant now) {
  const auto* change = epoch_->owns(self_, partition) ? nullptr : epoch_->change(partition);
  const auto configuration = epoch_->configuration(partition);
  auto* copy = find(partition);
  const auto known = copy != nullptr ? fences_.newest(partition) : fences_.load(partition);
  const bool is_damaged = std::ranges::find(damaged, partition) != damaged.end();
  const bool is_regained = change != nullptr && known.gained_in != change->id;
  if (copy != nullptr && is_regained) {
    // This node lost the partition and regained it, but missed the epochs in between, so it still
    // has its old copy. Start over with a new copy. That copy needs a new actor, because the old
    // actor's dots may no longer be stored here.
    forget(partition);
    copy = nullptr;
  }
  replica::FenceState next{.configuration = std::max(known.configuration, configuration),
                           .gained_in = change == nullptr ? 0 : change->id,
                           .is_filling = known.is_filling && change != nullptr &&
                                         epoch_->stage(partition) != Stage::cut_over};
  fences_.set(partition, next);
  if (copy == nullptr) {
    const ActorId actor{is_planted("kept actor") ? self_.low ^ partition.value : random_.next()};
    add(partition, actor, is_damaged, is_regained || next.is_filling);
    copy = find(partition);
    copy->set_held_since(now);
  }
  left_.forget(partition);
  if (is_regained) gain(*copy, next, *change);
  copy->raise_configuration(next.configuration);
  fences_.set(partition, next);
  // The cut-over has come before this copy was filled: it rests on a report that the node made
  // before it lost its data. A copy that is still being emptied is unsure already.
  if (is_damaged && copy->state() == replica::CopyState::filling && !next.is_filling) {
    copy->set_state(replica::CopyState::unsure);
  }
  if (copy->state() != replica::CopyState::unsure) copy->set_state(sound_state(partition));
  if (!next.is_filling) began_empty_.erase(partition);
  // If the change that made this node an owner has just ended, ask anti-entropy to compare the
  // copy. Ask before storing the new fence: after a crash, only the old fence would show that this
  // is still to be done.
  //
  // No fence is stored for configuration 1, because there is no older configuration to refuse.
  if (known.gained_in != 0 && change == nullptr && on_gained_) on_gained_(partition);
  const bool is_news = known != next && next.configuration > ConfigurationNumber{1};
  if (is_news) fences_.store(partition);
}

/// `is_new` says that a change of owners fills the copy.
void HeldCopies::add(PartitionId partition, ActorId actor, bool is_damaged, bool is_new) {
  const auto stored = load_purge_state(store_, partition);
  auto state = stored.value_or(replica::PurgeState{});
  if (state.is_emptying && !is_new) state.is_destroyed = true;
  const bool is_unsure = is_damaged || !stored || state.is_destroyed;
  const auto place = copies_.emplace(
      partition,
      replica::PartitionCopy(partition, actor, epoch_->configuration(partition), state.generation,
                             is_unsure ? replica::CopyState::unsure : replica::CopyState::full));
  auto& copy = place.first->second;
  copy.raise_purged(state.purged);
  votes_.add(copy);
  by_partition_[partition.value] = &copy;
  purges_.add(partition, state);
  if (purges_.empty(copy) && !purges_.is_emptying(partition)) return;
  copy.set_state(replica::CopyState::unsure);
  if (!is_unsure) sound_once_empty_.insert(partition);
}

/// Starts an empty copy when `change` makes this node an owner. Any records left from an earlier
/// ownership are erased first, because the other owners may have deleted and purged some of them
/// since.
void HeldCopies::gain(replica::PartitionCopy& copy, replica::FenceState& fence,
                      const Change& change) {
  const PartitionId partition = copy.partition();
  // If the copy is unsure, keep it from voting on register changes for now. This node may have
  // begun to fill the copy earlier, and then lost its data along with the ballots that it had
  // promised.
  if (!sound_once_empty_.contains(partition)) (void)pause_votes(copy);
  // The sources of a new copy have the current configuration.
  (void)votes_.note_caught_up(copy);
  const bool is_cut_over = change.stage == Stage::cut_over;
  fence.is_filling = !is_cut_over;
  began_empty_.insert(partition);
  // A change reaches the cut-over only after this node has a complete copy. So if the change is at
  // that stage already, this node once had the records and has lost them.
  if (is_cut_over) {
    ++counters_.destroyed_copies;
    purges_.set_destroyed(partition);
  } else {
    purges_.clear_destroyed(partition);
  }
  purges_.begin_emptying(copy);
  copy.set_state(replica::CopyState::unsure);
  // A new copy cannot have lost data in an earlier power loss.
  (void)doubt_.end(copy);
  if (is_cut_over) {
    sound_once_empty_.erase(partition);
    if (purges_.empty(copy)) (void)store_.clear_damage(partition);
  } else {
    sound_once_empty_.insert(partition);
    if (purges_.empty(copy) && !purges_.is_emptying(partition)) on_emptied(copy, true);
  }
}

void HeldCopies::forget(PartitionId partition) {
  copies_.erase(partition);
  by_partition_[partition.value] = nullptr;
  horizons().forget(partition);
  purges_.forget(partition);
  began_empty_.erase(partition);
  sound_once_empty_.erase(partition);
}

/// Gives up the copies of partitions that this node no longer owns, including any left from an
/// earlier run. A copy's records are erased only once the partition's change of owners has ended
/// and the new fence is durable.
void HeldCopies::let_go(ShardIndex shard, std::uint16_t shards, bool is_start) {
  for (std::uint32_t at = shard.value; at < epoch_->partitions(); at += shards) {
    const PartitionId partition{at};
    const bool may_delete = transition::may_delete_copy(epoch_->at(partition), self_);
    if (!may_delete && epoch_->holds(self_, partition)) continue;
    const auto* tree = store_.tree(partition);
    const auto* copy = find(partition);
    const bool is_empty = copy == nullptr && (tree == nullptr || tree->root().records == 0);
    // The last run may have ended between a drop and the erasure of the fence.
    if (is_empty && !(is_start && left_.was_interrupted(partition))) continue;
    const auto known = copy != nullptr ? fences_.newest(partition) : fences_.load(partition);
    const bool was_whole = copy != nullptr && copy->state() == replica::CopyState::full;
    left_.add(partition, was_whole ? std::optional(copy->purged()) : std::nullopt);
    if (copy != nullptr) forget(partition);
    if (!may_delete) continue;
    const auto configuration = std::max(known.configuration, epoch_->configuration(partition));
    if (fenced(partition) >= configuration) {
      left_.allow_erasing(partition);
      continue;
    }
    fences_.set(partition, {.configuration = configuration});
    fences_.store(partition);
  }
}

std::optional<PartitionId> HeldCopies::next_to_empty() const {
  for (const PartitionId partition : purges_.emptying()) {
    if (!store_.is_dropping(partition)) return partition;
  }
  return std::nullopt;
}

std::vector<Wanted> HeldCopies::wanted_by_tend() const {
  if (next_to_empty()) return {};
  const auto next = left_.next_to_erase();
  const auto page = next ? left_.next_page(*next, range(*next)) : std::nullopt;
  return page ? std::vector{*page} : std::vector<Wanted>();
}

HeldCopies::Tended HeldCopies::tend() {
  if (stopped_) return Tended::all;
  if (const auto next = next_to_empty()) {
    auto& copy = *find(*next);
    if (!purges_.empty(copy)) return Tended::refused;
    if (!purges_.is_emptying(*next)) on_emptied(copy, filling(*next).has_value());
    return Tended::more;
  }
  if (const auto next = left_.next_to_erase()) {
    if (!left_.step(*next, range(*next))) return Tended::refused;
    if (!left_.contains(*next)) ++counters_.dropped_copies;
    return has_work() ? Tended::more : Tended::all;
  }
  return has_work() ? Tended::waiting : Tended::all;
}

/// Lets a new copy be filled. Any other copy stays unsure, and its refill begins again.
void HeldCopies::on_emptied(replica::PartitionCopy& copy, bool is_filling) {
  if (sound_once_empty_.erase(copy.partition()) > 0 && is_filling) {
    copy.set_state(replica::CopyState::filling);
  } else if (on_damage_) {
    on_damage_(copy.partition(), {});
  }
}

Result<coordinator::LocalRead> HeldCopies::read_left(PartitionId partition, BytesView key) const {
  if (stopped_) return fail(ErrorCode::unavailable, *stopped_);
  return left_.read(partition, key);
}

Result<LogPosition> HeldCopies::raise_generation(PartitionId partition, Generation generation) {
  auto* copy = find(partition);
  if (copy == nullptr) return fail(ErrorCode::not_owner, "this node has no copy of the partition");
  return purges_.raise(*copy, generation);
}

Result<void> HeldCopies::adopt_generation(replica::PartitionCopy& copy, Generation generation) {
  if (copy.state() != replica::CopyState::filling || generation <= copy.generation()) return {};
  // Raise this filling copy's generation to that of the copy from which the record came. This alone
  // cannot set off a purge too early: nothing is erased until all owners have raised theirs.
  const auto kept = purges_.raise(copy, generation);
  if (!kept) return std::unexpected(kept.error());
  return {};
}

Result<void> HeldCopies::adopt_purges(PartitionId partition, Generation generation,
                                      Generation purged) {
  auto* copy = find(partition);
  if (copy == nullptr) return fail(ErrorCode::not_owner, "this node has no copy of the partition");
  if (generation <= copy->generation() && purged <= copy->purged()) return {};
  copy->raise_purged(std::max(copy->purged(), purged));
  copy->raise_generation(std::max(copy->generation(), generation));
  const auto kept = purges_.keep(*copy);
  if (!kept) return std::unexpected(kept.error());
  return {};
}

Result<void> HeldCopies::begin_purge(replica::PartitionCopy& copy, Generation generation) {
  if (copy.purged() >= generation) return {};
  copy.raise_purged(generation);
  const auto kept = purges_.keep(copy);
  if (!kept) return std::unexpected(kept.error());
  return {};
}

void HeldCopies::heard_of_purge(PartitionId partition, Generation purged) {
  auto* copy = find(partition);
  if (copy == nullptr || copy->generation() >= purged) return;
  if (filling(partition)) {
    // A filling copy is new and did not take part in earlier purges. So its low generation does not
    // mean that it was restored from an old state.
    copy->raise_purged(purged);
    (void)purges_.keep(*copy);
    return;
  }
  // This copy must have been restored from an old state: its generation is below `purged`, although
  // every copy had stored that generation before the purge erased anything.
  ++counters_.destroyed_copies;
  purges_.set_destroyed(partition);
  copy->set_state(replica::CopyState::unsure);
  copy->raise_purged(purged);
  redraw(*copy);
  // Erase all of the copy's records, because the other owners may have purged some of them.
  purges_.begin_emptying(*copy);
  (void)purges_.empty(*copy);
  if (has_work() && on_work_) on_work_();
  if (on_damage_) on_damage_(partition, {});
}

Result<LogPosition> HeldCopies::refilled(PartitionId partition) {
  auto* copy = find(partition);
  if (copy == nullptr) return fail(ErrorCode::not_owner, "this node has no copy of the partition");
  if (purges_.is_emptying(partition)) {
    return fail(ErrorCode::unsure,
                "the old records of this copy are still being removed; try again later");
  }
  if (auto stored = check_streamed(partition); !stored) return std::unexpected(stored.error());
  if (copy->is_in_doubt()) {
    if (auto ended = doubt_.end(*copy); !ended) return std::unexpected(ended.error());
  }
  if (auto paused = pause_votes(*copy); !paused) return std::unexpected(paused.error());
  if (auto noted = votes_.note_caught_up(*copy); !noted) return std::unexpected(noted.error());
  purges_.clear_destroyed(partition);
  copy->set_state(sound_state(partition));
  return purges_.keep(*copy);
}

}  // namespace coterie
