#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/hlc.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/policy.h"
#include "base/wire/write_names.h"
#include "node/replica/partition_copy.h"
#include "storage/records/record.h"
#include "storage/records/record_counts.h"

namespace coterie::replica {

/// A client's put or delete, as passed to the owner that mints its dot.
struct MintRequest {
  RequestId id;       ///< identifies retries of this request; if zero, retries are not detected
  BytesView context;  ///< the context that the client sent; empty if it sent none
  BytesView value;
  bool is_delete = false;
  /// The expiry time in wall-clock milliseconds; 0 if the value never expires.
  std::uint64_t expires_ms = 0;
  Resolver resolver = Resolver::siblings;
  WallTime now;
  /// The sequence number of the last dot that this copy is known to have minted for the key. It is
  /// a safety check: if the stored record has forgotten that dot, mint() stops the process.
  std::uint64_t minted_before = 0;
  /// True if the value comes from a backup. `context` is then a wire::RestoredSibling.
  bool is_restore = false;
  std::uint64_t not_after_ms = 0;      ///< as in wire::Put
  std::uint64_t repeats_after_ms = 0;  ///< as in wire::Put
  // These fields are for merging buckets, which ignore `expires_ms`.
  bool is_change = false;
  std::uint64_t time_to_live_ms = 0;
  std::uint64_t default_time_to_live_ms = 0;
  std::uint64_t key_expires_ms = 0;  ///< if not 0, it counts instead of `time_to_live_ms`
  /// A change is refused if it would erase a value that has expired after this time.
  WallTime trusted_until = WallTime::max();
  WriteName name = {};
  /// True if an attempt with this `id` may have run. The request then succeeds only if the record
  /// still has that attempt's value.
  bool must_not_run = false;
  /// The copy may have purged the traces of writes with a stamp up to this one.
  Timestamp forgotten = {};
  wire::Precheck precheck = wire::Precheck::none;
};

struct Minted {
  /// The record to store, and to send to the other owners unchanged. Empty for a retry of a write
  /// that already has a dot (`is_known`), because the local record then stays as it is.
  Bytes record;
  /// The context for the client's next put of this key. It covers the new value, and no sibling
  /// that the client has not seen (storage/records/aliases.h).
  Bytes context;
  Dot dot;
  Timestamp timestamp;
  std::uint64_t digest = 0;
  /// The hashes of the record before and after the write. The store needs them to update its hash
  /// tree.
  std::uint64_t old_leaf_hash = 0;
  std::uint64_t new_leaf_hash = 0;
  /// Number of siblings in the record, including the new one.
  std::uint16_t siblings = 0;
  /// True if this is a retry of a request that already got a dot, here or at another owner. `dot`
  /// is then the original dot. Also true if an exact delete finds a newer tombstone.
  bool is_known = false;
  Bytes outcomes = {};  ///< of a change in a merging bucket
  /// The weights of the local record and of `record`, so that the store need not decode them again.
  std::optional<Weight> old_weight = {};
  std::optional<Weight> new_weight = {};
  WallTime purge_due = {};  ///< the purge_time() of `record`

  /// Encodes `after` as `record`, and sets its digest, leaf hash, weight and purge time.
  void set_record(BytesView key, const Record& after, Resolver resolver);
};

/// Returns true if mint() would keep none of the values of `local`. Its outline is then enough.
[[nodiscard]] bool replaces_all(BytesView key, BytesView local, const MintRequest& request);

/// Applies a client's put to the local record, using a new dot from `copy`. `local` is the encoded
/// record, or empty if there is none. Call check_scope(Use::mint) first. Append the returned record
/// to the store before minting or merging anything else for this key. If the append fails, send
/// nothing and give the copy a new actor.
/// Errors:
/// - wrong_context, invalid_argument (context), too_many_siblings, too_large.
/// - refused: only for a delete with wire::exact_context_mark.
/// - wrong_type, overflow: only in a merging bucket.
/// - expired: the put has missed its window (base/wire/write_window.h).
/// - those of judge_attempt() and run_precheck().
/// - corrupt: the local record is damaged. The caller must report it, give the copy a new actor,
///   and answer `unsure` for this record from now on.
[[nodiscard]] Result<Minted> mint(PartitionCopy& copy, HybridClock& clock, BytesView key,
                                  std::optional<BytesView> local, const MintRequest& asked);

}  // namespace coterie::replica
