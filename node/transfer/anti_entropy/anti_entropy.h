#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/random.h"
#include "node/transfer/anti_entropy/anti_entropy_port.h"
#include "node/transfer/anti_entropy/anti_entropy_status.h"
#include "node/transfer/anti_entropy/damaged_records.h"
#include "node/transfer/anti_entropy/repair_round.h"
#include "node/transfer/anti_entropy/repair_schedule.h"
#include "node/transfer/anti_entropy/unchecked_copies.h"
#include "node/transfer/anti_entropy/verified.h"
#include "node/transfer/hinted_handoff/repair_marks.h"
#include "node/transfer/throttle.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Runs anti-entropy for one shard (docs/architecture.md, Anti-entropy): it compares this node's
/// copies with those of the other owners and repairs any differences.
///
/// RepairSchedule says which comparisons are due. Copies that may lack data, and records with a bad
/// checksum, are repaired from the other owners even if periodic comparisons are disabled.
///
/// A comparison with one other owner is called a round. One round runs at a time, with only a few
/// requests in flight. Its network traffic and CPU time are throttled. Used only on the shard's
/// event loop.
class AntiEntropy {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    Store& store;
    RepairedCopies& copies;
    OtherOwners& others;
    /// Called when two copies have been compared and made equal. The comparison began at `began`.
    std::function<void(PartitionId, NodeId other, Instant began)> made_equal;
    /// Returns the owners that are known to lack writes at the time `now`. May be left unset, which
    /// is the same as returning an empty list.
    std::function<std::vector<NeedsRepair>(Instant now)> marks;
    /// Marks the copy of the owner `other` to be compared soon, because it may lack writes. For
    /// example, if repairing owner A's marked copy brings this node new writes, owner B may lack
    /// them too, so this is called for B.
    std::function<void(PartitionId, NodeId other)> may_lack;
    /// Lets a stream bring most records of a copy that has lost its data. It may be left unset. See
    /// RepairedCopies::is_streamed().
    std::function<void(PartitionId)> begin_stream = {};
  };
  struct Options {
    NodeId self;
    AntiEntropyOptions schedule;
    bool has_run_before = false;  ///< if so, all copies begin as unchecked
  };

  AntiEntropy(const Environment& environment, const Options& options, Random random);
  AntiEntropy(const AntiEntropy&) = delete;
  AntiEntropy& operator=(const AntiEntropy&) = delete;
  ~AntiEntropy();

  /// Updates the peers with which this shard compares its copies. Call this when the ring has
  /// changed, or when nodes have died or come back. `alive` lists the live nodes. The shard's
  /// copies must already have been given the new epoch.
  void on_view(std::shared_ptr<const Epoch> epoch, const std::vector<NodeId>& alive);
  /// Call this after handling a reply from another owner, to continue the comparison. `began` is
  /// when that handling started; the time since then counts against the CPU limit.
  void on_answer(Instant began);
  /// Schedules the repair of a record with a bad checksum. An empty `key` means that the whole copy
  /// may lack data.
  void on_damaged(PartitionId partition, BytesView key);
  /// Schedules a check for copies that are marked for repair. Call this when there may be new
  /// marks. Each marked copy is compared soon, and repeatedly until no differences remain.
  void look_at_marks();
  /// Says whether a live node announces writes that no other site has confirmed. Unchecked copies
  /// then give its hints some time, so that records do not cross the link twice.
  void note_backlog(bool has_backlog) { unchecked_.note_backlog(has_backlog); }
  [[nodiscard]] const UncheckedCopies& unchecked() const { return unchecked_; }
  /// Returns true from a loss of data until this shard has compared all its copies, even across a
  /// restart. The shard may then lack writes that it has confirmed to another site.
  [[nodiscard]] bool has_unchecked_loss() const;

  /// Starts an operator's command, which repairs copies or only reports differences. Returns how
  /// many pairs of copies it will compare. Errors: not_found (this shard shares no partition of the
  /// scope with another owner), refused (another command is running), unknown_bucket, unavailable
  /// (the node is starting).
  Result<std::size_t> start(const RepairScope& scope, RepairAction action);
  /// Cancels the repair that an operator has requested. Returns false if no such repair is running.
  bool cancel();
  /// Accepts the loss of data in one partition or in all of them. Copies that may lack data count
  /// as complete from now on, and records with a bad checksum are deleted. Only an operator may
  /// decide this. Returns the number of copies affected. Errors: unavailable, those of the store.
  Result<std::size_t> accept_loss(std::optional<PartitionId> only);
  /// Suspends the periodic comparisons until resume() is called. Repairs that an operator requests
  /// still run, and copies that may lack data are still repaired.
  void pause() { schedule_.set_paused(true); }
  void resume();
  /// Replaces the setting AntiEntropyOptions::bytes_a_second. 0 returns to it.
  void set_rate(std::uint64_t bytes_a_second);

  /// Returns the number of records with a bad checksum that are not repaired yet.
  [[nodiscard]] std::size_t damaged_waiting() const { return damaged_.size(); }
  /// Returns the partitions of those records.
  [[nodiscard]] std::vector<PartitionId> damaged_partitions() const {
    return damaged_.partitions();
  }
  [[nodiscard]] AntiEntropyStatus status() const;

 private:
  using Job = RepairJob;
  struct Running {
    Job job;
    Instant began;
    WallTime began_wall;
    std::shared_ptr<const Epoch> epoch;  // the epoch in which the round began
    replica::Horizons::Round horizon;
    std::size_t done = 0;
    std::size_t made_equal = 0;
    bool has_failed = false;
    std::unique_ptr<RepairRound> round;
  };
  struct Refill {
    bool has_tried_stream = false;
    // How many comparisons with each other owner have completed. Refilling from an owner takes two,
    // because a hash collision could hide a difference in the first. A comparison that finds the
    // copies equal counts as two.
    std::map<NodeId, unsigned> passes;
    std::set<NodeId> unsure;
    // Only comparisons in this configuration count. After them, the other owner accepts no change
    // of an earlier one.
    ConfigurationNumber configuration;
  };

  void pump();
  void count_bytes(Instant now);
  /// Does one small piece of work, such as sending a request. Returns false if there was nothing to
  /// do.
  bool step(Instant now);
  [[nodiscard]] std::optional<Instant> held_until(Instant now);
  [[nodiscard]] Instant next_due() const;

  bool begin_job(Instant now);
  void add_refills(Instant now);
  [[nodiscard]] replica::Horizons::Round begin_horizon_round(const Job& job);
  void start_round(Job job, Instant now);
  void finish_job(Instant now);
  void on_partition(const RoundResult& result);
  void on_key(const RepairedKey& key);
  void on_refilled_from(const RoundResult& result);
  void spread(const RoundResult& result);

  // The functions from here to end_command_if_done() carry out operators' commands.
  [[nodiscard]] bool is_in(const RepairScope& scope, PartitionId partition) const;
  [[nodiscard]] static bool is_command(const Job& job) {
    return job.reason == RepairReason::command;
  }
  void count_for_command(const RoundResult& result);
  void count_for_command(const RepairedKey& key);
  void end_command_if_done();

  void find_unsure(Instant now);
  void find_unchecked(bool is_start, Instant now);
  void store_loss(bool has_loss);
  void forget_verified();
  [[nodiscard]] std::vector<NodeId> other_owners(PartitionId partition) const {
    return other_readers(*epoch_, partition, options_.self);
  }
  /// Like other_owners(), but also if this node answers no reads, as while its copy is filled.
  [[nodiscard]] std::vector<NodeId> refill_sources(PartitionId partition) const;
  [[nodiscard]] RefillQuorum quorum(PartitionId partition) const;

  Environment env_;
  Options options_;
  Random random_;
  Throttle bytes_;
  // Limits the CPU time of anti-entropy. This throttle counts nanoseconds of work instead of bytes.
  Throttle cpu_;
  std::uint64_t bytes_seen_ = 0;
  std::shared_ptr<const Epoch> epoch_;
  std::map<PartitionId, Refill> refills_;
  Instant refill_due_;
  std::deque<Job> jobs_;  // queued comparisons, not including the periodic ones
  std::optional<Running> running_;
  DamagedRecords damaged_;
  VerifiedThrough verified_;
  UncheckedCopies unchecked_;
  RepairSchedule schedule_;
  std::optional<RepairCommand> command_;
  Instant command_began_;
  bool is_pumping_ = false;
  // True if the last comparison was of a marked copy. A periodic comparison that is due then runs
  // before the next marked copy, so that marks cannot delay it forever.
  bool was_marked_ = false;
  AntiEntropyStatus counts_;
  Alarm alarm_{env_.clock, env_.timers, [this] { pump(); }};
};

}  // namespace coterie::transfer
