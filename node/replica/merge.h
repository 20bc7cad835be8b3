#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "base/policy.h"
#include "node/replica/partition_copy.h"
#include "storage/records/record_counts.h"

namespace coterie::replica {

/// Says what the caller must store after a merge.
enum class MergeOutcome : std::uint8_t {
  /// Store nothing, because the local record already includes the incoming one. The answer must
  /// still wait until the local record is durable.
  unchanged,
  take_incoming,  ///< store the incoming record as it is
  take_merged,    ///< store the result of merging both records (`Merged::record`)
};

struct Merged {
  MergeOutcome outcome = MergeOutcome::unchanged;
  Bytes record;              ///< the record to store; set only for `take_merged`
  std::uint64_t digest = 0;  ///< the digest of the record that this node holds after the merge
  std::uint64_t old_leaf_hash = 0;
  std::uint64_t new_leaf_hash = 0;
  /// True if the incoming record names a dot of this copy's own actor that the local record does
  /// not know. So the copy has forgotten a write, and must get a new actor before it mints again.
  bool forgot_own_dot = false;
  /// True if the incoming record replaces a damaged local one (Write::replaces_damaged). The
  /// damaged record may have held dots of the copy's own actor that no other node knows. So the
  /// copy must get a new actor.
  bool replaced_damaged = false;
  /// What the local record and the new record add to the counts. They save the store two decodes.
  /// merge() sets them only if it has a record to store, and that record is not a register.
  std::optional<Weight> old_weight = {};
  std::optional<Weight> new_weight = {};
  /// The purge_time() of the record to store, if the merge has read that record.
  std::optional<WallTime> purge_due = {};
};

struct MergeOptions {
  Resolver resolver = Resolver::siblings;
  /// Set this if the incoming record is the merged answer of a read quorum (a coordinator's read
  /// repair). Only such a record may replace a damaged local one. The record of a single write may
  /// lack other writes that the damaged record held.
  bool replaces_damaged = false;
};

/// Merges `incoming`, the encoded record of another owner, into the local record. The caller must
/// have called check_scope(Use::write) before. Errors:
/// - corrupt, unsupported_version, too_large: `incoming` is bad and must be refused. It is checked
///   first.
/// - unsure: the local record is damaged and `replaces_damaged` is not set. The caller must report
///   the damaged record, and give the copy a new actor.
[[nodiscard]] Result<Merged> merge(const PartitionCopy& copy, BytesView key,
                                   std::optional<BytesView> local, BytesView incoming,
                                   const MergeOptions& options);

}  // namespace coterie::replica
