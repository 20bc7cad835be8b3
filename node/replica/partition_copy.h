#pragma once

#include <algorithm>
#include <cstdint>

#include "base/error.h"
#include "base/hlc.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/policy.h"
#include "base/wire/messages.h"
#include "storage/records/record.h"

namespace coterie::replica {

/// Says which requests a copy may answer.
enum class CopyState : std::uint8_t {
  full,
  /// This node is a new owner, and the copy is still receiving its records. The copy counts towards
  /// W but never towards R, mints no dots, and sends no records to other nodes.
  filling,
  /// The copy may lack data, because it was damaged or is being refilled. It stores the records
  /// that it receives, but answers `unsure`, which does not count towards any quorum. It mints no
  /// dots.
  unsure,
};

/// The state of this node's copy of one partition. It knows the actor under which the copy mints,
/// and which requests the copy may answer.
class PartitionCopy {
 public:
  /// `actor` must be a fresh random 64-bit number. `configuration` is the latest configuration for
  /// which this copy has a fence.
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
  /// Returns the generation of the last purge applied to this copy. It never exceeds generation().
  ///
  /// A message with a lower generation is outdated, because all owners had stored this generation
  /// before the purge. Either its record was read before the purge, or its sender was restored to
  /// an old state.
  [[nodiscard]] Generation purged() const { return purged_; }
  [[nodiscard]] CopyState state() const { return state_; }
  /// Returns true if a power loss may have cost this copy some writes to buckets with `interval`
  /// durability. The copy answers no reads of those buckets until it has been compared with the
  /// other owners' copies. It still stores and acknowledges writes, and mints dots under a new
  /// actor.
  [[nodiscard]] bool is_in_doubt() const { return is_in_doubt_; }
  /// Returns the earliest configuration of which this copy may have lost a vote on a register, or
  /// 0.
  [[nodiscard]] ConfigurationNumber lost_votes_in() const { return lost_votes_in_; }
  /// Returns true if the copy must fetch the other owners' registers once more. A lost vote still
  /// counts at its coordinator, so its change may be chosen after the repair of this copy. That
  /// ends only when the other owners have a later configuration.
  [[nodiscard]] bool must_catch_up() const {
    return lost_votes_in_.value != 0 && lost_votes_in_ < configuration_;
  }
  /// Returns true if other owners may hold data that is missing from this copy.
  [[nodiscard]] bool may_lack_data() const {
    return state_ != CopyState::full || is_in_doubt_ || must_catch_up();
  }
  /// Returns the greatest stamp of a write whose traces a purge may have erased. `now` and `wall`
  /// must be the same moment.
  [[nodiscard]] Timestamp forgotten(Instant now, WallTime wall) const;
  void note_forgotten(Timestamp stamp) { forgotten_ = std::max(forgotten_, stamp); }
  /// The copy does not know what the purges before this time have erased.
  void set_held_since(Instant since) { held_since_ = since; }

  /// These functions raise the copy's configuration number and purge generations in memory only.
  /// The numbers must never decrease, even after a crash, so make the new value durable in the
  /// store first. raise_purged() also raises generation().
  void raise_configuration(ConfigurationNumber configuration);
  void raise_generation(Generation generation);
  void raise_purged(Generation generation);
  void set_state(CopyState state) { state_ = state; }
  void set_doubt(bool is_in_doubt) { is_in_doubt_ = is_in_doubt; }
  void set_lost_votes(ConfigurationNumber in) { lost_votes_in_ = in; }

 private:
  PartitionId partition_;
  ActorId actor_;
  std::uint64_t last_sequence_ = 0;
  ConfigurationNumber configuration_;
  ConfigurationNumber lost_votes_in_{0};
  Generation generation_;
  Generation purged_;
  Timestamp forgotten_;
  Instant held_since_;
  CopyState state_;
  bool is_in_doubt_ = false;
};

/// Says what a request needs from the copy.
enum class Use : std::uint8_t {
  mint,   ///< this node coordinates a put and creates its dot
  write,  ///< a record is merged into the copy; refused if the sender read it before the last purge
  read,   ///< a record is read, and the answer counts towards R
};

/// Checks whether `copy` may serve a request. For a read, `of` is the durability setting of the
/// buckets that are read. Errors:
/// - not_owner: `copy` is null, which means that this node does not own the partition.
/// - stale_configuration, in two cases:
///   - The sender's configuration is older than the copy's. The sender must fetch the ring.
///   - A write carries a record that was read before the copy's last purge. The error names that
///     purge's generation. The sender must read the record again and send that.
/// - unsure, in three cases:
///   - The sender's configuration is newer than the copy's. The caller then fetches the epoch.
///   - The copy may lack data. It may still store the record of a write: see may_keep().
///   - The request reads `interval` buckets, and the copy may have lost writes in a power loss.
[[nodiscard]] Result<void> check_scope(const PartitionCopy* copy, const wire::ReplicaScope& scope,
                                       Use use, Durability of = Durability::commit);

/// Checks that the copy is still the one that listed its records at the start of a purge. `listed`
/// is the actor that it had then. Returns `unsure` if the actor has changed, as it does on a
/// restart. Such a copy may have been restored to an old state, so it must not raise its generation
/// for this purge.
[[nodiscard]] Result<void> check_listed(const PartitionCopy& copy, ActorId listed);

/// Returns true if the copy may store a record even though check_scope() has refused the write.
/// That is allowed if the only obstacle is that the copy may lack data. The sender still gets the
/// answer `unsure`.
[[nodiscard]] bool may_keep(const PartitionCopy& copy, const wire::ReplicaScope& scope);

}  // namespace coterie::replica
