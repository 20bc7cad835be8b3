#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "node/replica/partition_copy.h"
#include "node/shard/copies/copy_doubt.h"
#include "node/shard/copies/copy_fences.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/left_copies.h"
#include "node/shard/copies/purge_states.h"
#include "node/shard/copies/record_writer.h"
#include "node/shard/copies/vote_pauses.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie {

/// The partition copies that one shard holds. This class decides when a copy is created and
/// dropped, and which requests it may answer. Reading and writing records is left to LocalCopies.
/// Not thread-safe.
class HeldCopies {
 public:
  struct Counters {
    std::uint64_t damaged_records = 0;  // reads that found a damaged record
    std::uint64_t actors_redrawn = 0;
    // copies that were emptied because they were lost or had missed a purge
    std::uint64_t destroyed_copies = 0;
    // Copies that were erased because other nodes own the partition now.
    std::uint64_t dropped_copies = 0;
  };

  /// `power_loss` is the id of the last power loss that may have destroyed writes, or 0 if there
  /// was none (see CopyDoubt).
  HeldCopies(Store& store, DurableGate& gate, Random random, std::uint64_t power_loss = 0);
  HeldCopies(const HeldCopies&) = delete;
  HeldCopies& operator=(const HeldCopies&) = delete;

  [[nodiscard]] RecordWriter& writer() { return writer_; }
  [[nodiscard]] replica::Horizons& horizons() { return writer_.horizons(); }

  /// Applies a new epoch. The shard then holds the copies that the epoch assigns to it, and new
  /// copies get new actors. Requests with older configurations are refused from now on; fenced()
  /// shows when that fence is durable.
  ///
  /// A copy whose log was damaged answers `unsure`. A copy that may have lost writes in a power
  /// failure answers `unsure` only for buckets with `interval` durability.
  void set_epoch(std::shared_ptr<const Epoch> epoch, NodeId self, ShardIndex shard,
                 std::uint16_t shards, Instant now = {});
  [[nodiscard]] const Epoch& epoch() const { return *epoch_; }
  /// Makes all copies refuse requests. Call this when the store has stopped, because it is then
  /// unknown which data is durable.
  void stop_serving(std::string why) { stopped_ = std::move(why); }
  /// Checks that the copies still accept requests. Returns `unavailable` after stop_serving().
  [[nodiscard]] Result<void> check_serving() const;

  /// Returns this shard's copy of the partition, or null if the shard has none.
  [[nodiscard]] replica::PartitionCopy* find(PartitionId partition) {
    return partition.value < by_partition_.size() ? by_partition_[partition.value] : nullptr;
  }
  [[nodiscard]] const replica::PartitionCopy* copy(PartitionId partition) const {
    return partition.value < by_partition_.size() ? by_partition_[partition.value] : nullptr;
  }
  /// Returns the copy of the partition that `scope` names, if that copy may serve the request. `of`
  /// is the bucket's durability setting. Errors: unavailable after stop_serving(), or any error
  /// from replica::check_scope().
  [[nodiscard]] Result<replica::PartitionCopy*> find(const wire::ReplicaScope& scope,
                                                     replica::Use use,
                                                     Durability of = Durability::commit);
  /// Returns the copy of the partition that `scope` names, if it may vote on a register. Errors:
  /// those of find(); unsure (the copy may have forgotten a ballot that it promised, see
  /// VotePauses).
  [[nodiscard]] Result<replica::PartitionCopy*> find_voter(const wire::ReplicaScope& scope,
                                                           replica::Use use);
  /// Like find() for a write, but also accepts an unsure copy. Such a copy does not count towards
  /// the quorum, but still stores the record. Returns null if the write must be refused for any
  /// other reason.
  [[nodiscard]] replica::PartitionCopy* unsure(const wire::ReplicaScope& scope);
  [[nodiscard]] std::size_t copies() const { return copies_.size(); }
  [[nodiscard]] std::size_t unsure_copies() const { return unsure_partitions().size(); }
  [[nodiscard]] std::vector<PartitionId> unsure_partitions() const;
  [[nodiscard]] std::size_t copies_in_doubt() const;
  /// Returns the partitions whose copy was repaired after a loss of data, but may not yet vote on
  /// all of its registers. Returns none if there are no linearizable buckets.
  [[nodiscard]] std::vector<PartitionId> partitions_without_votes() const;
  /// Returns those partitions that have had their fence, and only wait for a comparison with the
  /// other owners. Pass the current result of partitions_without_votes().
  [[nodiscard]] std::vector<PartitionId> partitions_catching_up(
      std::vector<PartitionId> without_votes) const;
  [[nodiscard]] const Counters& counters() const { return counters_; }

  // The following functions handle damaged records.

  /// Gives the copy a new actor.
  void redraw(replica::PartitionCopy& copy);
  /// Call this when a record of the copy could not be used because of `error`. If the record is
  /// damaged, the copy gets a new actor and the damage is reported. Returns the error with which to
  /// answer the request.
  std::unexpected<Error> damaged(replica::PartitionCopy& copy, BytesView key, const Error& error);
  /// Call this when a record has a bad checksum. Reports the damage, and gives this shard's copy of
  /// the partition a new actor (see PartitionCopy::redraw()).
  void note_damaged(PartitionId partition, BytesView key);
  /// Call this when a register of the copy cannot vote in the current configuration, because it was
  /// damaged. Store errors are passed on.
  [[nodiscard]] Result<void> note_mute_register(replica::PartitionCopy& copy) {
    return votes_.note_register(copy);
  }
  /// Call this before a damaged record is dropped. If it was a register, nothing is left that could
  /// refuse votes, so the whole copy pauses until the next configuration. Store errors are passed
  /// on.
  [[nodiscard]] Result<void> note_dropped(replica::PartitionCopy& copy, BytesView key);
  /// The callback for a damaged record. An empty `key` means that the whole copy is unsure.
  using OnDamage = std::function<void(PartitionId, BytesView key)>;
  void set_damage_handler(OnDamage handler) { on_damage_ = std::move(handler); }

  // The following functions handle changes of owners.

  /// Returns the configuration of the newest fence that is durable, or 0 if there is none. Requests
  /// of older configurations are refused, even after a crash. The node also obeys a newer fence
  /// that is not durable yet, but may forget that one in a crash.
  [[nodiscard]] ConfigurationNumber fenced(PartitionId partition) const {
    return fences_.durable(partition);
  }
  /// Sets the handler that is called, on this thread, whenever a newer fence of a copy has become
  /// durable.
  void set_fence_handler(CopyFences::OnDurable handler) { on_fenced_ = std::move(handler); }
  /// set_epoch() calls this handler at the end of a change that made this node an owner of the
  /// partition, or that lowered the number of copies. After a crash, it may be called again for the
  /// same change.
  using OnGained = std::function<void(PartitionId)>;
  void set_gain_handler(OnGained handler) { on_gained_ = std::move(handler); }
  /// Describes a new owner's copy that is still receiving its records. A copy is in this state from
  /// the stage `open` until the node learns of the cut-over.
  struct Filling {
    std::uint64_t change = 0;  ///< the id of the change of owners that created this copy
    /// True if the copy was empty when this process opened it. In that case, any saved stream
    /// progress for the copy is invalid.
    bool began_empty = false;
  };
  /// Returns the state of a copy that is being filled. Returns nullopt if this node has no copy of
  /// the partition, or if the copy is not being filled.
  [[nodiscard]] std::optional<Filling> filling(PartitionId partition) const;
  /// Call this after a write with Write::is_streamed. Until a checkpoint has stored it,
  /// note_filled() and refilled() fail with `unsure`.
  void note_streamed(PartitionId partition, LogPosition position) {
    streamed_[partition] = position;
  }
  /// Call this when a filling copy has received all records. Until then, a copy of a node that has
  /// lost data stays marked as damaged, and a cut-over makes it unsure. Store errors are passed on.
  [[nodiscard]] Result<void> note_filled(PartitionId partition);
  /// Returns true while the copy's old records are being erased. The store refuses new records
  /// meanwhile, so the copy cannot be filled.
  [[nodiscard]] bool is_emptying(PartitionId partition) const {
    return purges_.is_emptying(partition);
  }
  /// Says whether old records remain to be erased after a call of tend(). They belong to copies
  /// that must start empty, or to partitions that this node no longer owns.
  enum class Tended {
    /// Nothing more can be erased now. More records may become erasable after a log sync or a new
    /// epoch.
    all,
    more,     ///< more old records must be erased: call tend() again
    waiting,  ///< the store is still dropping records: call tend() again soon
    refused,  ///< the store cannot be read or written: call tend() again later
  };
  /// Does one short step for a copy that must start empty, or for a partition that this node no
  /// longer owns.
  [[nodiscard]] Tended tend();
  /// Describes the records that the next call of tend() reads.
  [[nodiscard]] std::vector<Wanted> wanted_by_tend() const;
  /// Sets the handler that is called when there are old records to erase: those of a copy that must
  /// start empty, or of a partition that this node no longer owns. tend() erases them.
  void set_work_handler(std::function<void()> handler) { on_work_ = std::move(handler); }
  /// Reads a record of a partition that this node does not own any more. See
  /// LocalReplica::read_left().
  [[nodiscard]] Result<coordinator::LocalRead> read_left(PartitionId partition,
                                                         BytesView key) const;

  // The following functions handle purges and the refilling of copies.

  /// Raises the generation of the copy to `generation`, unless it is at least that high already.
  /// The new generation is durable once the store is synced to the returned position.
  [[nodiscard]] Result<LogPosition> raise_generation(PartitionId partition, Generation generation);
  /// Raises the generation of a filling copy to `generation`, if it is lower. Call this before
  /// storing a record that was read from a copy with that generation. Store errors are passed on.
  [[nodiscard]] Result<void> adopt_generation(replica::PartitionCopy& copy, Generation generation);
  /// Tells a filling copy about the purges that another owner has seen. Call this before storing
  /// that owner's records. Raises the copy's generation to at least `generation`, and that of its
  /// last purge to at least `purged`. Errors: not_owner, or any store error.
  [[nodiscard]] Result<void> adopt_purges(PartitionId partition, Generation generation,
                                          Generation purged);
  /// Saves a note in the store that a purge of `generation` has begun on this copy. Call this
  /// before the purge erases records. Store errors are passed on.
  [[nodiscard]] Result<void> begin_purge(replica::PartitionCopy& copy, Generation generation);
  /// Call this when another owner has applied a purge of generation `purged`. A local copy with a
  /// lower generation must have been restored to an older state, so all its records are erased.
  /// Copies that are still being filled are exempt.
  void heard_of_purge(PartitionId partition, Generation purged);
  /// Returns the copies that were lost or restored to an older state. They are emptied, and answer
  /// `unsure` until they are refilled.
  [[nodiscard]] const std::set<PartitionId>& destroyed() const { return purges_.destroyed(); }
  /// Call this when a possibly incomplete copy has received everything that the other owners hold.
  /// The copy then answers reads again. Errors: not_owner; any store error; unsure (the copy is
  /// still being emptied, and must be refilled after that).
  [[nodiscard]] Result<LogPosition> refilled(PartitionId partition);

 private:
  void add(PartitionId partition, ActorId actor, bool is_damaged, bool is_new);
  void forget(PartitionId partition);
  void hold(PartitionId partition, const std::vector<PartitionId>& damaged, Instant now);
  void gain(replica::PartitionCopy& copy, replica::FenceState& fence, const Change& change);
  void on_emptied(replica::PartitionCopy& copy, bool is_filling);
  [[nodiscard]] bool has_work() const { return !purges_.emptying().empty() || left_.has_work(); }
  [[nodiscard]] Result<void> check_streamed(PartitionId partition);
  Result<void> pause_votes(replica::PartitionCopy& copy);
  void let_go(ShardIndex shard, std::uint16_t shards, bool is_start);
  [[nodiscard]] std::optional<PartitionId> next_to_empty() const;
  void on_fence_durable(PartitionId partition, ConfigurationNumber configuration);
  [[nodiscard]] replica::CopyState sound_state(PartitionId partition) const;
  [[nodiscard]] KeyRange range(PartitionId partition) const;

  Store& store_;
  RecordWriter writer_;
  Random random_;
  std::shared_ptr<const Epoch> epoch_;
  NodeId self_;
  std::map<PartitionId, replica::PartitionCopy> copies_;
  /// For each partition, a pointer into copies_, or null if this shard has no copy.
  std::vector<replica::PartitionCopy*> by_partition_;
  // Copies that are being filled and were empty when this process opened them.
  std::set<PartitionId> began_empty_;
  // Copies that are unsure only because they are being emptied.
  std::set<PartitionId> sound_once_empty_;
  std::map<PartitionId, LogPosition> streamed_;
  CopyFences fences_;
  CopyDoubt doubt_;
  PurgeStates purges_;
  VotePauses votes_;
  LeftCopies left_;
  std::optional<std::string> stopped_;
  OnDamage on_damage_;
  CopyFences::OnDurable on_fenced_;
  OnGained on_gained_;
  std::function<void()> on_work_;
  Counters counters_;
};

}  // namespace coterie
