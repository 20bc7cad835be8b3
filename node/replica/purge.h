#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "base/policy.h"
#include "base/wire/messages.h"
#include "storage/merging/tidying.h"
#include "storage/records/record.h"
#include "storage/records/record_counts.h"
#include "storage/records/record_roles.h"
#include "storage/records/register.h"

namespace coterie::replica {

/// Returns what a purge may do to a record, according to this owner's clock, or nullopt if the
/// record must stay as it is.
///
/// A purge may erase a record that no client can ever see again: one with only tombstones, or with
/// values that expired at least limits::expired_before_purge ago. It never erases a record with
/// fields unknown to this software version. It may shorten a context that lists many actors whose
/// values are all gone.
[[nodiscard]] std::optional<wire::Purging> purgeable(const Record& record, Resolver resolver,
                                                     WallTime now);

/// Like purgeable(), with the digest that all owners must agree on. In a merging bucket, this also
/// finds the work of storage/merging/tidying.h, for which `record` must not be an outline.
[[nodiscard]] std::optional<merging::Due> purge_for(const Record& record, Resolver resolver,
                                                    WallTime now);
/// Returns the record without its values, if all of them expired long enough ago for a purge. The
/// result keeps the dots, and so the digest. It therefore counts as equal to the record at any
/// other owner, and each owner may store it on its own. Returns nullopt for a merging bucket.
[[nodiscard]] std::optional<Record> as_tombstone(Record record, Resolver resolver, WallTime now);
/// Returns true if `record` is an outline, and purge_for() may depend on its values.
[[nodiscard]] bool needs_values(const Record& record, Resolver resolver, WallTime now);

enum class PurgeOutcome : std::uint8_t {
  unchanged,
  erase,
  rewrite,
  foldable,  ///< the record is unchanged, and would have been folded with `may_fold`
};

struct Purged {
  PurgeOutcome outcome = PurgeOutcome::unchanged;
  Bytes record;  ///< what remains of the record after the purge; set only for `rewrite`
  std::uint64_t old_leaf_hash = 0;
  std::uint64_t new_leaf_hash = 0;
  /// The purge may erase the traces of writes with a stamp up to this one.
  Timestamp forgotten = {};
};

/// Purges the local record as `entry` says, but only if the record has not changed since it was
/// chosen for the purge. Errors: corrupt, unsupported_version (of the local record).
[[nodiscard]] Result<Purged> purge(const wire::PurgeEntry& entry, std::optional<BytesView> local,
                                   Resolver resolver, WallTime now, Generation generation = {},
                                   std::uint64_t revision_base = 0, bool may_fold = false);
/// Returns what a purge may do to a register (register_votes.h), or nullopt if the register must
/// stay as it is. `generation` is the generation that all owners would have after the purge.
[[nodiscard]] std::optional<wire::Purging> purgeable(const Register& value, Generation generation,
                                                     WallTime now, std::uint64_t revision_base = 0);
/// Returns true if the register needs a cleanup that a purge cannot do, because the owners must
/// vote on it. Such a register has expired records, unused pages, an unfinished transaction, or a
/// promised ballot without any contents.
[[nodiscard]] bool is_untidy(const Register& value, WallTime now);

/// The purge time of a record that should not wait for the next pass (merging::is_urgent()).
inline constexpr WallTime purge_at_once = WallTime::min();

/// Returns a time before which the encoded record is neither purgeable nor untidy, or
/// WallTime::max() if it never is. Does not verify the checksum.
[[nodiscard]] WallTime purge_time(BytesView record, Resolver resolver);
/// Returns the purge time of a decoded record.
[[nodiscard]] WallTime purge_time(const Record& record, Resolver resolver);
/// Returns the next purge time of a record in which purge_for() has found no work at `now`.
[[nodiscard]] WallTime purge_time(const Record& record, Resolver resolver, WallTime now);
/// Returns the purge time of a decoded register.
[[nodiscard]] WallTime purge_time(const Register& value);

/// What an owner needs to know of a register that it may store or replace.
struct RegisterSummary {
  RegisterBallots ballots;
  std::uint64_t digest = 0;
  std::uint64_t leaf_hash = 0;
  WallTime purge_due;  ///< its purge_time()
  std::optional<Weight> weight;
};
/// Checks a register like check_register(), and summarizes it in the same pass. Without `roles`,
/// the summary has no weight.
[[nodiscard]] Result<RegisterSummary> summarize_register(BytesView key, BytesView bytes,
                                                         const RecordRoles* roles = nullptr);

}  // namespace coterie::replica
