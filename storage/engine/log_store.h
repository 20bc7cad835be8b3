#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "storage/engine/checkpoint_schedule.h"
#include "storage/engine/checkpointer.h"
#include "storage/engine/damaged_partitions.h"
#include "storage/engine/log_store_options.h"
#include "storage/engine/merger.h"
#include "storage/engine/partition_drops.h"
#include "storage/engine/partition_sizes.h"
#include "storage/engine/shard_data.h"
#include "storage/engine/snapshots.h"
#include "storage/engine/store_health.h"
#include "storage/engine/store_recovery.h"
#include "storage/engine/summary_walks.h"
#include "storage/engine/table_room.h"
#include "storage/engine/value_upkeep.h"
#include "storage/log/committer.h"
#include "storage/store.h"

namespace coterie {

/// The store of a node's shard (docs/architecture.md, Disk). Appends go to an overlay in memory and
/// to a log; a checkpoint moves the overlay into the table. docs/reference/storage-formats.md has
/// the formats of the log and of the meta space.
///
/// Meta keys that begin with "store/" are reserved for the store itself.
class LogStore final : public Store {
 public:
  /// Opens the store, and blocks until its data has been recovered from the table and the log.
  /// Errors: corrupt (the table and the log do not belong together), unsupported_version,
  /// invalid_argument (the partition or shard settings have changed, or the key is wrong), io,
  /// read_only.
  [[nodiscard]] static Result<std::unique_ptr<LogStore>> open(const LogStoreParts& parts,
                                                              const LogStoreOptions& options);
  /// Returns the error that open() would return for a wrong or missing key. Changes nothing.
  [[nodiscard]] static Result<void> check_key(const Table& table, const LogStoreOptions& options);
  /// Destroying the store without calling close() is like a crash: appends that have not been
  /// written to the log are lost.
  ~LogStore() override;

  [[nodiscard]] Result<Stored> read(Space space, BytesView key) const override;
  [[nodiscard]] Result<Stored> read_outline(BytesView key) const override;
  [[nodiscard]] bool is_at_hand(Space space, BytesView key) const override;
  [[nodiscard]] bool fetch(std::vector<Wanted> wanted, Instant until,
                           std::move_only_function<void()> done) override;
  /// Appends the writes as Store::append() describes. Two more errors are possible:
  /// invalid_argument if a key is empty, and too_large if a key exceeds limits::table_key_bytes.
  [[nodiscard]] Result<LogPosition> append(std::span<Write> writes) override;
  [[nodiscard]] Result<void> drop(PartitionId partition) override;
  [[nodiscard]] bool is_dropping(PartitionId partition) const override;
  [[nodiscard]] LogPosition last() const override;
  [[nodiscard]] LogPosition in_table() const override { return data_.in_table(); }
  [[nodiscard]] LogPosition written() const override;
  [[nodiscard]] LogPosition synced() const override;
  void request_sync() override;
  [[nodiscard]] LogPosition checkpointed() const override { return checkpointer_.committed(); }
  void request_checkpoint() override;
  void set_checkpoint_notes(const std::function<std::vector<Write>()>& notes) override {
    hooks_.notes = notes;
  }
  [[nodiscard]] std::optional<Opening> take_opening() override {
    return std::exchange(recovery_.opening, std::nullopt);
  }
  void set_progress_handler(std::function<void()> handler) override;
  [[nodiscard]] Result<void> scan(Space space, BytesView from, BytesView to,
                                  const Visitor& visit) const override;
  [[nodiscard]] Result<void> skim(Detail detail, Space space, BytesView from, BytesView to,
                                  const Visitor& visit) const override;
  [[nodiscard]] Result<Bytes> skim_some(Wanted& page, const Visitor& visit) const override;
  [[nodiscard]] Result<void> skim_back(Detail detail, Space space, BytesView from, BytesView to,
                                       const Visitor& visit) const override;
  [[nodiscard]] Result<std::shared_ptr<StoreSnapshot>> snapshot() override;
  void set_packing(const PackingRules& rules) override;
  [[nodiscard]] const PartitionTree* tree(PartitionId partition) const override;
  [[nodiscard]] bool mend_leaf(PartitionId partition, unsigned depth, std::size_t leaf,
                               const TreeCell& cell) override;
  [[nodiscard]] StoreStatus status() const override;
  [[nodiscard]] std::vector<PartitionBytes> partition_bytes() override { return sizes_.report(); }
  [[nodiscard]] ShardCounts* counts() override { return &data_.counts(); }
  [[nodiscard]] const RecordRoles* roles() const override { return &parts_.roles; }
  [[nodiscard]] std::optional<Weight> weight_of(BytesView key, const Stored& stored) const override;
  [[nodiscard]] Backlog backlog() const override;
  [[nodiscard]] bool is_too_full_for(std::size_t value_bytes) const override {
    return health_.is_too_full_for(value_bytes);
  }
  [[nodiscard]] Result<LogPosition> clear_damage(PartitionId partition) override;
  void compact(const CompactionTurn& turn) override;
  bool cancel_compaction() override;
  void close(std::move_only_function<void()> done) override;

  /// Writes this turn's appends to the log, or hands them to the commit thread, and calls
  /// Table::end_read(). May call the progress handler. Call this at the end of each event
  /// loop turn; otherwise a timer calls it right afterwards.
  void flush();

  /// Lets a checkpoint or merge rest once, if it has the time. Call this in each turn of the loop
  /// while the shard has clients.
  void allow_rest();

  /// Stops the store, and calls the progress handler. Does nothing if the store has stopped
  /// already. Use this if the files are lost although writes and syncs still succeed.
  void stop(std::string reason);

  /// Returns true if the table has lost entries through damage. The store has then stopped. When
  /// it is opened again, it marks the partitions that must be copied from other owners.
  [[nodiscard]] bool needs_restart() const { return parts_.table.has_new_losses(); }

  /// Returns the log's id: a random number, chosen when the log was created.
  [[nodiscard]] std::uint64_t log_id() const { return committer_->log_id(); }

  /// Returns how many value files were missing when the store opened.
  [[nodiscard]] std::size_t missing_value_files() const {
    return value_upkeep_.files()->missing_files();
  }

  /// Returns true if open() has dealt with entries that the table had lost.
  [[nodiscard]] bool had_table_losses() const { return recovery_.had_table_losses; }

  /// Returns a log message that describes the problems open() found, or an empty string if there
  /// were none.
  [[nodiscard]] const std::string& recovery_note() const { return recovery_.note; }

 private:
  LogStore(const LogStoreParts& parts, const LogStoreOptions& options, const DataKeys& keys);

  [[nodiscard]] static Result<std::unique_ptr<LogStore>> recover(const LogStoreParts& parts,
                                                                 const LogStoreOptions& options);
  void begin(RecoveredLog log);
  [[nodiscard]] Result<Stored> read(Space space, BytesView key, Detail detail) const;
  [[nodiscard]] Result<void> check_writes(std::span<const Write> writes);
  LogPosition take(std::span<Write> writes);
  [[nodiscard]] bool skips_log(BytesView stored) const {
    return stored.size() < options_.large_value_bytes;
  }
  [[nodiscard]] LogPosition place_without_log();
  [[nodiscard]] LogPosition log_streamed(BytesView key) const;
  /// Starts a timer that flushes this turn's appends right after the turn, in case nobody calls
  /// flush().
  void arm_turn_end() const { turn_end_.start(Duration::zero()); }
  LogPosition take_nothing();
  void freeze();
  void add_notes();
  void continue_checkpoint();
  void on_progress();
  void recycle_log();
  void update_health();
  [[nodiscard]] bool prepare_compaction();
  [[nodiscard]] ValueUpkeep::Hooks upkeep_hooks();
  [[nodiscard]] PartitionDrops::Hooks drops_hooks();
  [[nodiscard]] std::string table_trouble() const;
  [[nodiscard]] StoreSnapshots::Parts snapshots_parts();
  void continue_close();

  /// What open() has found.
  struct Recovery {
    std::string note;
    bool had_table_losses = false;
    std::optional<Opening> opening;
  };
  struct Hooks {
    std::function<void()> on_progress;
    std::function<std::vector<Write>()> notes;
  };
  struct Marks {
    LogPosition compact_from;  // a compaction begins when the table has the log up to here
    LogPosition recycled;      // log segments were freed up to this position
    // Where log_streamed() has put each key, since the last checkpoint.
    mutable std::map<Bytes, LogPosition> logged_later;
  };
  /// The state of close().
  struct Closing {
    bool has_begun = false;
    std::move_only_function<void()> done;
  };
  /// The log positions and the health of the store. The store calls the progress handler whenever
  /// one of these fields changes.
  struct News {
    LogPosition written;
    LogPosition synced;
    StoreState state = StoreState::healthy;
    Encryption encryption = Encryption::off;
    bool has_value_trouble = false;
    bool has_table_trouble = false;
    std::uint64_t failed_reads = 0;
    bool operator==(const News&) const = default;
  };
  [[nodiscard]] News news() const;

  LogStoreParts parts_;
  const LogStoreOptions options_;
  ShardValues values_;
  ValueUpkeep value_upkeep_;
  Checkpointer checkpointer_;
  ShardData data_;
  CheckpointSchedule schedule_;
  SummaryWalks summaries_;
  PartitionSizes sizes_;
  DamagedPartitions damaged_;
  StoreHealth health_;
  StoreSnapshots snapshots_;
  TableRoom room_;
  Compactor compactor_;
  Merger merger_;
  PartitionDrops drops_;
  std::unique_ptr<Committer> committer_;  // writes and syncs the log; null until it is recovered
  Recovery recovery_;
  Hooks hooks_;
  News told_;  // the store's state when the progress handler was last called
  Marks marks_;
  mutable Alarm turn_end_;
  Alarm room_timer_;
  Alarm close_timer_;
  Closing closing_;
};

}  // namespace coterie
