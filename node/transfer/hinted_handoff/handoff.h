#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/random.h"
#include "node/transfer/hinted_handoff/handoff_port.h"
#include "node/transfer/hinted_handoff/hint_book.h"
#include "node/transfer/hinted_handoff/hint_replay.h"
#include "node/transfer/hinted_handoff/record_hints.h"
#include "ring/epoch.h"
#include "storage/store.h"
#include "storage/walker.h"

namespace coterie::transfer {

/// A snapshot of a shard's handoff state, including what blocks it. Used for status and metrics.
struct HandoffStatus {
  enum class State {
    counting,  ///< the node has just restarted and is still counting its stored hints
    replaying,
    away,         ///< the node that missed the writes is not alive
    unreachable,  ///< the node that missed the writes is alive, but cannot be reached
    refused,      ///< the receiver refused a record, or this node could not read its own copy
    paused,       ///< an operator has paused the handoff
  };
  struct Target {
    NodeId target;
    HintKind kind = HintKind::strict;
    std::uint64_t hints = 0;
    std::uint64_t bytes = 0;
    WallTime oldest;  ///< when the oldest hint was written
    State state = State::replaying;
    std::string why;  ///< what blocks the handoff to this target; empty if nothing does
    std::uint64_t hints_a_second = 0;
    std::uint64_t bytes_a_second = 0;
  };
  /// The nodes for which there are hints, sorted by node id. A node may have two entries: first one
  /// for hints that only name a key, then one for hints that hold records.
  std::vector<Target> targets;
  bool is_paused = false;
  HintBook::Counters book;
  RecordHints::Counters records;
  std::uint64_t replayed = 0;
  std::uint64_t replayed_bytes = 0;
  /// The number of sent records that were refused or never acknowledged.
  std::uint64_t failures = 0;
  /// Number of hints that were dropped because there was no record to send, or because the
  /// partition's owners had changed.
  std::uint64_t forgotten = 0;
  /// The number of marks. A mark asks anti-entropy to repair one owner's copy of a partition,
  /// because no hints cover the writes that the owner missed.
  std::size_t needs_repair = 0;
  /// The number of partitions that are marked for anti-entropy because an owner lacks writes.
  std::size_t marked_partitions = 0;
  /// When the oldest of the marks for anti-entropy was created.
  WallTime marked_since = WallTime::max();

  /// Returns the number of hints for all targets together.
  [[nodiscard]] std::uint64_t hints() const;
  [[nodiscard]] std::uint64_t hints(HintKind kind) const;
};

/// The hinted handoff of one shard (docs/architecture.md, Hinted handoff). A strict hint holds only
/// a key, and notes that an owner (the target) missed a write. Other hints hold the records that
/// this node keeps as a fallback (RecordHints).
///
/// This class stores and drops hints, follows changes of owners, and takes the orders of operators.
/// HintReplay delivers the hints. Use this class only on the shard's thread.
class Handoff {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    Store& store;
    RecordHints& records;
    HandoffPort& port;
    Log& log;
    /// Called each time a copy is marked for anti-entropy, even if it already had a mark. A copy is
    /// marked when it has missed writes for which there are no hints.
    std::function<void()> on_marks = {};
  };
  struct Options {
    NodeId self;
    std::uint64_t bytes_a_second = limits::handoff_rate_bytes;
    std::size_t window = limits::handoff_window;
    HintBook::Limits book = {};
  };

  Handoff(const Environment& environment, const Options& options, Random random);
  Handoff(const Handoff&) = delete;
  Handoff& operator=(const Handoff&) = delete;
  ~Handoff();

  /// Drops the key-only hints that a change of owners has made obsolete, and checks again which
  /// hints can be delivered. Call this when the ring has changed, or when nodes have died or come
  /// back.
  void on_view(std::shared_ptr<const Epoch> epoch);
  /// Stores a hint: `target` may lack the current record of this key, since a write `age` ago.
  void leave(PartitionId partition, BytesView key, NodeId target, Duration age = {});
  /// Erases a hint, with or without a record, because its bucket was deleted. Returns false if that
  /// is not possible yet.
  [[nodiscard]] bool discard(const Bytes& hint);
  /// Stores a mark, which says that `target` has missed writes to unknown keys of the partition.
  /// Only comparing the copies can find those keys. `age` is that of the oldest such write.
  /// Without it, the mark is only a precaution.
  void mark(PartitionId partition, NodeId target, std::optional<Duration> age = {});

  /// Stops delivering hints until resume() is called, even across restarts. New hints are still
  /// stored.
  void pause();
  void resume();
  /// Drops the key-only hints for `target` and marks their partitions for anti-entropy. Returns the
  /// number of dropped hints. Hints that hold records are kept, because they were counted towards
  /// W.
  std::uint64_t cancel(NodeId target);
  /// Returns how many of the hints for `target` hold a record.
  [[nodiscard]] std::uint64_t counted_hints(NodeId target) const {
    return env_.records.counts().of(target).hints;
  }

  /// Returns the marks. Each names a partition and an owner whose missed writes are no longer
  /// covered by hints. Anti-entropy compares the copies and then calls repaired().
  [[nodiscard]] std::vector<NeedsRepair> needs_repair() const { return book_.marks().list(); }
  /// Removes a mark after anti-entropy has repaired the copy. The mark stays if the copy has missed
  /// more writes since needs_repair() returned the mark.
  void repaired(const NeedsRepair& mark) { book_.marks().clear(mark); }

  /// Returns the earliest time of a write that all owners in other sites may lack, as far as the
  /// hints and marks tell. Returns WallTime::max() if there is no such write.
  [[nodiscard]] WallTime unconfirmed_since() const;
  [[nodiscard]] HandoffStatus status() const;

 private:
  /// Persists the time at which handoff was paused, so that the pause survives a restart. Passing
  /// nullopt erases the stored time.
  void keep_pause(std::optional<Bytes> since);
  void run();
  /// Counts, drops or readdresses one page of each kind of hint.
  void tend_hints();
  /// Returns true once the hints of both kinds from before the restart have been counted.
  [[nodiscard]] bool is_counted() const { return book_.is_counted() && env_.records.is_counted(); }
  [[nodiscard]] HandoffStatus::Target status_of(NodeId target, HintKind kind, Instant now) const;
  void forget_moved(const Epoch* before);
  [[nodiscard]] bool are_owners(NodeId target, PartitionId partition) const;
  [[nodiscard]] std::optional<NodeId> successor(PartitionId partition, const Epoch* before) const;
  void tell_of_marks();

  Environment env_;
  Options options_;
  HintBook book_;
  std::shared_ptr<const Epoch> epoch_;
  std::uint64_t forgotten_ = 0;  // hints that a change of owners has made obsolete
  Alarm alarm_{env_.clock, env_.timers, [this] { run(); }};
  HintReplay replay_;
  Walker walker_{{env_.clock, env_.timers, env_.store}};
  Instant age_checked_at_;
  std::size_t marks_told_ = 0;
  std::uint64_t last_mark_told_ = 0;
};

}  // namespace coterie::transfer
