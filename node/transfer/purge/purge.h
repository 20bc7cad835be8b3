#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/limits.h"
#include "node/transfer/purge/purge_round.h"
#include "ring/epoch.h"

namespace coterie::transfer {

/// Sends the requests of a purge to the owners, including this node. Each `done` callback is called
/// once, either immediately or later, unless the shard is destroyed first.
class PurgePort {
 public:
  virtual ~PurgePort() = default;

  template <class T>
  using Done = std::move_only_function<void(Result<T>)>;
  virtual void list(NodeId owner, PartitionId partition, BytesView from,
                    Done<PurgeListing> done) = 0;
  /// Asks a node to raise its generation to `generation`. The other two fields let an owner notice
  /// that it may have lost data. It must refuse in these cases:
  /// - Its generation is below `purged`, the latest purge that any owner has applied. This means
  ///   that its disk was restored.
  /// - Its copy's actor is no longer `actor`. The copy may then have been emptied or restored since
  ///   it listed its records for this purge.
  struct Raise {
    Generation generation;
    Generation purged;
    ActorId actor;
  };
  virtual void raise(NodeId owner, PartitionId partition, const Raise& to,
                     Done<Generation> done) = 0;
  virtual void apply(NodeId owner, PartitionId partition, Generation generation,
                     std::span<const PurgeEntry> entries, bool may_fold,
                     Done<PurgeCompared> done) = 0;
  [[nodiscard]] virtual bool is_alive(NodeId node) const = 0;
  /// Returns the wall-clock time. The purge uses it to report since when an absent node has blocked
  /// purges.
  [[nodiscard]] virtual WallTime wall_now() const = 0;
};

/// The state and the counters of a shard's purges. The shard makes periodic passes over all its
/// partitions. `waiting` and `differing` cover only the latest pass; the other counters are
/// cumulative.
struct PurgeStatus {
  bool is_enabled = true;
  bool is_paused = false;
  bool is_running = false;
  std::uint64_t passes = 0;
  std::uint64_t rounds = 0;  // how many times a partition was purged completely
  std::uint64_t abandoned = 0;
  /// The number of tombstones and expired values that cannot be purged because an owner is away. If
  /// several owners are away, the records are counted for only one of them.
  struct Waiting {
    std::uint64_t records = 0;
    WallTime since;  ///< the time since which this owner's absence has continuously blocked purges
  };
  std::map<NodeId, Waiting> waiting;
  /// Tombstones and expired values that are not the same at all owners yet.
  std::uint64_t differing = 0;
  std::string last_trouble;  // the error of the last failed purge; empty if none has failed
};

/// Purges the partitions of a shard, one after another, at regular intervals. Each partition is
/// purged by its live owner with the lowest node id. The purge of one partition is called a round.
/// Nothing is purged while an owner is away or while the partition changes owners. Records that
/// wait because an owner is away are counted. Used by one thread.
class Purge {
 public:
  struct Options {
    NodeId self;
    ShardIndex shard;
    std::uint16_t shards = 1;
    bool is_enabled = true;
    Duration interval = limits::purge_interval_default;
    /// A large shard may pause longer than `interval`, up to this time.
    Duration longest_interval{};
  };

  Purge(Timers& timers, PurgePort& port, const Options& options);
  Purge(const Purge&) = delete;
  Purge& operator=(const Purge&) = delete;
  ~Purge();

  /// Tells the purge about a new epoch. If the epoch changes the configuration of the partition
  /// that is being purged, the purge of that partition ends.
  void set_epoch(std::shared_ptr<const Epoch> epoch);
  /// Starts purging the shard's partitions now, even if periodic purges are disabled. Does nothing
  /// if a purge is already running or purging is paused.
  void start_now();
  /// Purges this partition soon, outside the passes, if this node leads its purge and all owners
  /// are up. Does nothing if periodic purges are disabled or paused. This call only sets a timer,
  /// and never calls the PurgePort. Each partition has a budget of urgent rounds, and regains one
  /// round a minute.
  void hurry(PartitionId partition);
  /// Finishes the partition that is being purged, but begins no other until resume() is called.
  void pause() { status_.is_paused = true; }
  void resume();
  /// While the disk is full, purges follow each other quickly, because they free the space of
  /// expired and deleted records.
  void set_disk_full(bool is_full);
  [[nodiscard]] PurgeStatus status() const { return status_; }

 private:
  void arm_next_pass();
  void begin_pass();
  void end_pass();
  void arm_hurry(PartitionId partition);
  void refill();
  [[nodiscard]] bool begin_urgent_partition();
  void next_partition();
  [[nodiscard]] bool begin_partition(PartitionId partition);
  void count_waiting(PartitionId partition, NodeId away, const Bytes& from);
  void ask();
  void ask(const PurgeRound::Question& question);
  void later(std::move_only_function<void()> call);
  void count_page(const PurgeListing& listing);
  void end_round();
  void end_count();

  Timers& timers_;
  PurgePort& port_;
  Options options_;
  std::shared_ptr<const Epoch> epoch_;
  // Partitions that the running purge has yet to visit. The next one is at the end.
  std::vector<PartitionId> left_;
  PartitionId partition_;
  std::int64_t empty_pages_ = 0;  // of the running or the last pass
  // The nodes that the current partition's purge asks: first its owners, then the other members
  // that may hold hints for the partition.
  std::vector<NodeId> owners_;
  // Members that do not own the current partition, but may hold hints for it.
  std::vector<NodeId> bystanders_;
  std::optional<PurgeRound> round_;
  // Incremented each time the purge of a partition starts, so that late answers from earlier purges
  // can be ignored.
  std::uint64_t serial_ = 0;
  TimerId timer_;  // for the next step
  Alarm next_pass_{timers_, [this] { begin_pass(); }};
  bool is_busy_ = false;  // The shard is working on a partition, in a pass or outside one.
  /// Each partition for which hurry() was called has its own pause and its own budget.
  struct Hurry {
    bool is_asked = false;        // hurry() was called after the last urgent round began.
    bool is_waiting = false;      // The timer runs, or the partition is in `ready_`.
    int spent = 0;                // Each urgent round adds one, and each minute takes one away.
    std::uint32_t doublings = 0;  // of the pause before the next urgent round
    TimerId timer;
  };
  std::map<PartitionId, Hurry> hurries_;
  std::deque<PartitionId> ready_;       // The pauses of these partitions are over.
  std::optional<PartitionId> hurried_;  // An urgent round is running for this partition.
  Alarm next_refill_{timers_, [this] { refill(); }};
  PurgeStatus status_;
  bool is_disk_full_ = false;
  bool is_armed_early_ = false;  // the next pass was scheduled while the disk was full
  // For each absent owner, the number of records that cannot be purged until it returns. Covers the
  // partitions that the running purge has visited so far.
  std::map<NodeId, std::uint64_t> waiting_;
  std::uint64_t differing_ = 0;
};

}  // namespace coterie::transfer
