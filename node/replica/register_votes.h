#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "node/replica/merge.h"
#include "node/replica/partition_copy.h"
#include "storage/register.h"

/// An owner's part in the decisions on registers (storage/register.h): Paxos in the manner of
/// CASPaxos (D. Rystsov, 2018). docs/architecture.md, Linearizable buckets, explains the rules.
namespace coterie::replica {

/// Returns the number above which new registers begin their ballot counters and revisions. Purges
/// up to `generation` have erased only registers below it. So no number is used twice, although
/// nothing is left of an erased register.
[[nodiscard]] constexpr std::uint64_t register_floor(Generation generation) {
  return generation.value << 32;
}

struct Promise {
  bool is_granted = false;
  /// The highest ballot that this owner has promised. If `is_granted` is true, this is the ballot
  /// that the coordinator asked for.
  Ballot promised;
  /// The register to store before the answer is sent. The promise does not change the register's
  /// leaf hash. Empty if the promise was not granted.
  Bytes record;
};

/// Answers a coordinator that wants to use `ballot`. If the owner grants the promise, it refuses
/// all lower ballots from then on. `local` is the stored register, or nullopt if there is none.
/// Errors: unsure (the local register is damaged), outbid (the local register has replaced a
/// damaged one, which may have held a promise).
[[nodiscard]] Result<Promise> promise(const PartitionCopy& copy, BytesView key,
                                      std::optional<BytesView> local, const Ballot& ballot);

/// Returns the digest with which this owner answers a read of the register. From equal digests the
/// coordinator concludes that the contents were decided, so the answer is a vote. Errors: the same
/// as those of promise().
[[nodiscard]] Result<std::uint64_t> vote_on_read(const PartitionCopy& copy, BytesView key,
                                                 BytesView local);

/// Returns true if a purge may erase the register. `generation` is the generation of the purge. The
/// register must have no records, and no results of earlier requests that a client may still ask
/// for. All its ballot counters and revisions must be below register_floor(generation), because a
/// new register begins there. Revisions count from the bucket's `revision_base`.
[[nodiscard]] bool may_erase(const Register& value, Generation generation, WallTime now,
                             std::uint64_t revision_base = 0);

/// Says where a register comes from.
enum class Source : std::uint8_t {
  /// A coordinator asks for this owner's vote. The owner refuses if it has a newer register.
  proposal,
  /// The register comes from another owner, which has accepted it. This owner treats it as if the
  /// coordinator's proposal had arrived late.
  owner,
  /// Another owner has accepted the register, and it replaces a damaged local one. Until the
  /// partition has a new configuration, the register takes no part in votes, because it may have
  /// forgotten a promise.
  owner_for_damaged,
};

/// Takes `incoming`, an encoded register, if it is newer than the local one. Errors:
/// - corrupt, unsupported_version: `incoming` is bad and must be refused.
/// - outbid: this owner has promised a higher ballot. For Source::proposal, this error also means
///   that it has accepted a higher one, or that the register may have forgotten a promise.
/// - unsure: the local register is damaged.
[[nodiscard]] Result<Merged> take_register(const PartitionCopy& copy, BytesView key,
                                           std::optional<BytesView> local, BytesView incoming,
                                           Source source);

}  // namespace coterie::replica
