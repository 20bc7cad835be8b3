#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "base/error.h"
#include "base/policy.h"
#include "node/transfer/hinted_handoff/hint_counts.h"
#include "node/transfer/hinted_handoff/hint_format.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Stores one shard's hints that contain whole records. This node accepted these records as a
/// fallback for unreachable owners (the targets). Each record counted towards W once it was
/// durable, so a hint is dropped only when enough owners hold its record: never because of its age,
/// for lack of space, or at an operator's request. If there are too many hints, new ones are
/// refused. Used by one thread.
class RecordHints {
 public:
  using Limits = HintLimits;  // these hints have no age limit, so `age` is not used
  struct Counters {
    std::uint64_t kept = 0;
    std::uint64_t coalesced = 0;  // records that were merged into an existing hint
    std::uint64_t refused = 0;    // records that were refused because there were too many hints
    std::uint64_t held = 0;       // hints that were dropped because enough owners hold the record
    // Hints that were dropped because their record predates a purge or belongs to a deleted bucket.
    std::uint64_t outdated = 0;
    std::uint64_t damaged = 0;  // hints that were dropped because of a bad checksum
  };

  using ResolverOf = std::function<Resolver(BytesView key)>;

  RecordHints(Store& store, const Limits& limits, ResolverOf resolver_of);

  /// Returns true once the hints stored before the last restart have been counted. Until then it is
  /// unknown which targets have hints, so hints are neither read nor sent.
  [[nodiscard]] bool is_counted() const { return counts_.is_complete(); }
  [[nodiscard]] bool has_work() const { return !is_counted() || !moves_.empty(); }
  /// Describes the hints that work() reads next. Requires has_work().
  [[nodiscard]] Wanted next_page() const;
  /// Does one batch of background work: counts hints stored before the last restart, or readdresses
  /// hints whose target is no longer an owner (see move()). If the store returns an error, call
  /// this again later.
  [[nodiscard]] Result<void> work(WallTime now);

  struct Hint {
    NodeId target;
    PartitionId partition;
    BytesView key;
    BytesView record;
    Generation generation;  ///< the generation of the copy from which the record was read
    /// How many owners must hold the record before the hint may be dropped.
    std::uint8_t owners = 1;
    bool may_lag = false;  ///< see RecordHint::may_lag
  };
  /// Stores a record as a hint. If there is a hint for the same target and key already, the records
  /// are merged, so that no sibling is lost. The hint counts towards W once the store is synced to
  /// the returned position. Errors: hints_full, corrupt or unsupported_version (the record cannot
  /// be read), those of the store.
  [[nodiscard]] Result<LogPosition> keep(const Hint& hint, WallTime now);
  struct Found {
    Bytes record;  // the merged record; empty if there are no hints for the key
    Generation generation;
    LogPosition rests_on;
    bool is_damaged = false;  // whether a hint for this key is damaged
  };
  /// Returns the records in all hints for a key, merged into one. Call this only after the hints
  /// from before the last restart have been counted (is_counted()). Errors: those of the store.
  [[nodiscard]] Result<Found> find(PartitionId partition, BytesView key) const;
  struct Keys {
    std::vector<Bytes> keys;
    bool is_truncated = false;
  };
  /// Returns up to `most` keys in [from, to) that have hints, in ascending or descending order.
  /// Call this only after the hints from before the last restart have been counted (is_counted()).
  [[nodiscard]] Result<Keys> keys(PartitionId partition, BytesView from, BytesView to,
                                  std::size_t most, bool descends = false) const;
  [[nodiscard]] std::uint64_t hints_of_partition(PartitionId partition) const;

  /// Returns the current content of a hint, or empty bytes if the hint is gone. `hint_key` is one
  /// of the keys that HintCounts::page() returns.
  [[nodiscard]] Result<Bytes> get(BytesView hint_key) const;
  /// Call this if an owner has refused a hint as older than the purge `purged`. Erases the hint, or
  /// raises its generation if that may lag. Returns true if the hint must be sent again.
  [[nodiscard]] bool outlives_purge(BytesView hint_key, Generation purged);
  enum class Why : std::uint8_t { held, outdated, damaged };
  /// Erases a hint that is no longer needed. The on_erased() callback then runs before any other
  /// hint can be stored.
  void erase(BytesView hint_key, Why why);
  /// Readdresses the partition's hints from `target`, which is no longer an owner, to the owner
  /// `to`.
  void move(NodeId target, PartitionId partition, NodeId to);
  /// Sets the callback that runs after a hint has been erased. This node must then switch to a new
  /// actor for the hint's partition. A fallback knows its earlier dots only from its hints, so it
  /// might otherwise mint the same dot twice.
  void on_erased(std::function<void(PartitionId)> handler) { on_erased_ = std::move(handler); }
  /// Sets the callback that runs after a hint has been stored, so that handoff can be scheduled.
  void on_kept(std::function<void()> handler) { on_kept_ = std::move(handler); }

  /// Returns the hint counts per target and partition. To list the hints, call page() on the
  /// result.
  [[nodiscard]] const HintCounts& counts() const { return counts_; }
  /// Returns the number of hints for all targets together. Call this only after the hints from
  /// before the last restart have been counted (is_counted()).
  [[nodiscard]] std::uint64_t hints() const { return counts_.all().hints; }
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] bool is_full() const { return counts_.reach(limits_); }
  /// Serves only the planted bug "aged hint".
  void drop_older_than(WallTime when);

 private:
  struct Move {
    NodeId target;
    PartitionId partition;
    NodeId to;
    Bytes next_key = {};     // empty at the start of a pass
    bool has_moved = false;  // in this pass
  };

  [[nodiscard]] Result<void> move_page(WallTime now);
  void end_move_page(BytesView next_key, bool has_moved);
  [[nodiscard]] Result<Bytes> joined(BytesView key, BytesView known, const RecordHint& other) const;

  Store& store_;
  const Limits limits_;
  const ResolverOf resolver_of_;
  HintCounts counts_;
  std::deque<Move> moves_;
  std::function<void(PartitionId)> on_erased_;
  std::function<void()> on_kept_;
  Counters counters_;
};

}  // namespace coterie::transfer
