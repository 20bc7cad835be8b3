#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "node/replica/merge.h"
#include "node/replica/partition_copy.h"
#include "storage/records/record_roles.h"
#include "storage/records/register.h"

/// An owner's part in the decisions on registers (storage/records/register.h): Paxos in the manner
/// of CASPaxos (D. Rystsov, 2018). docs/architecture.md, Linearizable buckets, explains the rules.
namespace coterie::replica {

/// Returns the value from which a new register counts its ballots and revisions. Purges up to
/// `generation` have erased only registers that had not counted this far. So a register that is
/// erased and created again never reuses a ballot or a revision.
[[nodiscard]] constexpr std::uint64_t register_floor(Generation generation) {
  return generation.value << 32;
}

struct Promise {
  bool is_granted = false;
  /// The highest ballot that this owner has promised. If `is_granted` is true, this is the ballot
  /// that the coordinator asked for.
  Ballot promised;
  /// The register with the new promise, which must be stored before the answer is sent. A promise
  /// does not change the register's hash in the Merkle tree. Empty if the promise was not granted.
  Bytes record;
};

/// Answers a coordinator that wants to use `ballot`. If the owner grants the promise, it refuses
/// all lower ballots from then on. `local` is the stored register, or nullopt if there is none.
/// Errors: unsure (the local register is damaged), outbid (the local register has replaced a
/// damaged one, which may have held a promise).
[[nodiscard]] Result<Promise> promise(const PartitionCopy& copy, BytesView key,
                                      std::optional<BytesView> local, const Ballot& ballot);

/// Returns the digest with which this owner answers a read of the register. The answer acts as a
/// vote: if enough digests match, the coordinator treats the register's contents as decided.
/// Errors: the same as for promise().
[[nodiscard]] Result<std::uint64_t> vote_on_read(const PartitionCopy& copy, BytesView key,
                                                 BytesView local);

/// Refuses a vote for a round that began before a flush was prepared. The arguments are
/// Bucket::flush_step as this owner knows it, and as the coordinator knew it. Errors:
/// stale_configuration.
[[nodiscard]] Result<void> check_flush_step(std::uint64_t own, std::uint64_t of_round);

/// Returns true if a purge with this `generation` may erase the register. The register must hold no
/// records, and no saved results that a retrying client may still need. Its ballot counters and
/// revisions must all be below register_floor(generation), the value at which a re-created register
/// starts counting. Revisions are relative to the bucket's `revision_base`.
[[nodiscard]] bool may_erase(const Register& value, Generation generation, WallTime now,
                             std::uint64_t revision_base = 0);

/// Says where a register comes from.
enum class Source : std::uint8_t {
  /// A coordinator asks for this owner's vote. The owner refuses if it has a newer register.
  proposal,
  /// The register comes from another owner, which has accepted it. This owner treats it as if the
  /// coordinator's proposal had arrived late.
  owner,
  /// The register was accepted by another owner and replaces a damaged local one. The damaged one
  /// may have held a promise, so this owner does not vote on the register until the partition has a
  /// new configuration and the copy has caught up in it.
  owner_for_damaged,
};

/// Accepts `incoming`, an encoded register, if it is newer than the local one. With `roles`, it
/// also weighs both registers. Errors:
/// - corrupt, unsupported_version: `incoming` is bad and must be refused.
/// - outbid: this owner has promised a higher ballot, or may have done so before a purge. A
///   proposal (Source::proposal) also gets this error if this owner has accepted a higher ballot,
///   or may have lost a promise when it replaced a damaged register.
/// - unsure: the local register is damaged.
[[nodiscard]] Result<Merged> take_register(const PartitionCopy& copy, BytesView key,
                                           std::optional<BytesView> local, BytesView incoming,
                                           Source source, const RecordRoles* roles = nullptr);

}  // namespace coterie::replica
