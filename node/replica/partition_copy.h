#pragma once

#include <cstdint>

#include "base/error.h"
#include "base/ids.h"
#include "base/policy.h"
#include "base/wire/messages.h"
#include "storage/record.h"

namespace coterie::replica {

/// Says which requests a copy may answer.
enum class CopyState : std::uint8_t {
  full,
  /// This node is a new owner, and the copy still receives its records. It counts towards W but
  /// never towards R, mints nothing, and sends no records to others.
  filling,
  /// The copy may lack data, because it was damaged or is being filled again. It stores the records
  /// that it is sent, but answers `unsure`, which counts towards no quorum. It mints nothing.
  unsure,
};

/// The state of this node's copy of one partition. It knows the actor under which the copy mints,
/// and which requests the copy may answer.
class PartitionCopy {
 public:
  /// `actor` must be 64 new random bits. `configuration` is the latest one for which this copy has
  /// a fence.
  PartitionCopy(PartitionId partition, ActorId actor, ConfigurationNumber configuration,
                Generation generation, CopyState state = CopyState::full);

  /// Returns a new dot. All keys of the copy share one sequence of numbers.
  [[nodiscard]] Dot next_dot() { return Dot{.actor = actor_, .sequence = ++last_sequence_}; }
  /// Gives the copy a new actor. This is necessary after a failed write to the log, after a bad
  /// checksum, after a restore, and if a record shows that the copy has forgotten a dot
  /// (`Merged::forgot_own_dot`).
  void redraw(ActorId fresh);

  [[nodiscard]] PartitionId partition() const { return partition_; }
  [[nodiscard]] ActorId actor() const { return actor_; }
  [[nodiscard]] std::uint64_t last_sequence() const { return last_sequence_; }
  [[nodiscard]] ConfigurationNumber configuration() const { return configuration_; }
  /// Returns the purge generation. Every message that carries a record of this copy also carries
  /// this number.
  [[nodiscard]] Generation generation() const { return generation_; }
  /// Returns the generation of the last purge applied here. It is never above generation(). All
  /// owners durably reached it before that purge. So a message with a lower generation has a record
  /// that was read before the purge, or comes from an owner that was restored from an old state.
  [[nodiscard]] Generation purged() const { return purged_; }
  [[nodiscard]] CopyState state() const { return state_; }
  /// Returns true if the node's machine has lost power, so that the copy may lack writes to buckets
  /// with `interval` durability. It answers no reads of these buckets until it has been compared
  /// with the other owners' copies. Writes count as usual: the copy stores them, and mints under a
  /// new actor.
  [[nodiscard]] bool is_in_doubt() const { return is_in_doubt_; }
  /// Returns true if other owners may hold data that is missing in this copy.
  [[nodiscard]] bool may_lack_data() const { return state_ != CopyState::full || is_in_doubt_; }

  /// These functions raise numbers that must never fall. The caller first appends the new number to
  /// the store, and calls the function once that is durable. raise_purged() also raises the
  /// generation.
  void raise_configuration(ConfigurationNumber configuration);
  void raise_generation(Generation generation);
  void raise_purged(Generation generation);
  void set_state(CopyState state) { state_ = state; }
  void set_doubt(bool is_in_doubt) { is_in_doubt_ = is_in_doubt; }

 private:
  PartitionId partition_;
  ActorId actor_;
  std::uint64_t last_sequence_ = 0;
  ConfigurationNumber configuration_;
  Generation generation_;
  Generation purged_;
  CopyState state_;
  bool is_in_doubt_ = false;
};

/// Says what a request needs from the copy.
enum class Use : std::uint8_t {
  mint,   ///< this node coordinates a put and creates its dot
  write,  ///< a record is merged into the copy; the record's generation is checked
  read,   ///< a record is read, and the answer counts towards R
};

/// Checks whether `copy` may serve a request with this scope. `copy` is null if this node does not
/// own the partition. `of` is the durability setting of the buckets that a read is about. Errors:
/// - not_owner: this node has no such copy.
/// - stale_configuration: the copy has a fence for a later configuration than the sender's. Or a
///   write has a record that was read before the last purge here; the error names the generation of
///   that purge. The sender must fetch the ring, read the record again and send that.
/// - unsure: the copy may lack data. Or the copy does not know the sender's newer configuration
///   yet; the caller then fetches the epoch. If `of` is `interval`, is_in_doubt() also causes this.
/// If a write was refused only because the copy is unsure, the copy may still store the record: see
/// may_keep().
[[nodiscard]] Result<void> check_scope(const PartitionCopy* copy, const wire::ReplicaScope& scope,
                                       Use use, Durability of = Durability::commit);

/// A purge first asks each copy to list the records that may be erased. This function checks that
/// the copy has not been replaced since then. `listed` is the actor that the copy had then. After a
/// restart, a copy has another actor, and it may have come back from an old state. So it must not
/// raise its generation for that purge. Returns `unsure` if the actor is another one.
[[nodiscard]] Result<void> check_listed(const PartitionCopy& copy, ActorId listed);

/// Returns true if a copy that is unsure may store a record that it was sent. The sender still gets
/// the answer `unsure`.
[[nodiscard]] bool may_keep(const PartitionCopy& copy, const wire::ReplicaScope& scope);

}  // namespace coterie::replica
