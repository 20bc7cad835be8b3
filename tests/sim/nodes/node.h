#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/config/config.h"
#include "node/process/lifecycle.h"
#include "tests/sim/env/clocks.h"
#include "tests/sim/env/datagrams.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/transport.h"
#include "tests/sim/env/worker.h"
#include "tests/sim/nodes/shards.h"
#include "tests/sim/nodes/story.h"
#include "tests/sim/nodes/table.h"

namespace coterie::sim {

/// One node of the simulated cluster. It runs the production Lifecycle, with its Control and
/// Shards, on a simulated disk, network and clock. Its disk and tables survive a crash. A table
/// is a SimTable, or a real table of runs on the simulated disk.
class SimNode final {
 public:
  struct Settings {
    Config config;
    std::uint16_t shards = 1;
    transfer::HintBook::Limits hints;
    /// The same as in Control::Options.
    std::size_t mark_keepers = limits::mark_keepers;
    /// Small limits, so that rare cases happen sooner. The node itself fills in the numbers of
    /// partitions and shards.
    LogStoreOptions store;
    /// If set, some reads must wait for the disk, because a page of the table is not in memory.
    bool has_cold_reads = false;
    bool has_runs = false;  ///< see SimShards::Options
    bool brakes = false;    ///< see SimShards::Options
    Duration event_cost{};  ///< see SimTurns
    /// If set, the node gets a new key for encryption at rest at two of three starts.
    bool changes_keys = false;
    SimPort port;
  };

  SimNode(SimNetwork& network, const Story& story, NodeIndex index, Settings settings);
  SimNode(const SimNode&) = delete;
  SimNode& operator=(const SimNode&) = delete;
  ~SimNode();

  /// Starts the process. If that fails, the node stays down, and the error is the same as that of
  /// Node::open.
  [[nodiscard]] Result<void> start();
  void crash(Crash how);
  /// Stops the node as SIGTERM does. It says goodbye to the other nodes, writes checkpoints, and is
  /// down a little later.
  void stop();

  /// A copy of the tables and of the disk, with only the data that would survive a power loss now.
  struct Copy {
    std::shared_ptr<const SimFileSystem::Snapshot> disk;
    std::vector<SimTable::Snapshot> tables;
  };
  [[nodiscard]] Copy copy() const;
  /// Puts the data directory back to this copy. The node must be down.
  void restore(const Copy& copy);
  /// Deletes the data directory. The node must be down. The next start creates a new node at the
  /// same address.
  void wipe();
  /// Deletes the data of the node, which must be down. The next start has the id `as`, and gets the
  /// data from the other owners.
  [[nodiscard]] Result<void> begin_anew(NodeId as);
  /// Returns how often the node has begun anew, without its data. start() does this by itself if
  /// is_restored(), as an operator would.
  [[nodiscard]] std::uint64_t begun_anew() const { return begun_anew_; }
  /// Returns whether the last run ended because the node had old data: other nodes remembered more
  /// of it than its data directory has.
  [[nodiscard]] bool is_restored() const { return is_restored_; }
  /// Returns whether the node knows that it has old data, but has shards that may still answer.
  [[nodiscard]] bool answers_though_restored() const;
  /// Whether the node was wiped.
  [[nodiscard]] bool is_gone() const { return is_gone_; }
  /// Makes the node behave like one with an older version of the program, or normally again.
  void set_older(bool older);
  [[nodiscard]] bool is_older() const { return is_older_; }
  /// Sets the name of the version that the node announces from its next start on.
  void set_build(std::string build) { build_ = std::move(build); }
  [[nodiscard]] const std::string& build() const { return build_; }

  [[nodiscard]] NodeIndex index() const { return index_; }
  [[nodiscard]] const Config& config() const { return settings_.config; }
  [[nodiscard]] std::uint16_t shards() const { return settings_.shards; }
  [[nodiscard]] const std::string& name() const { return name_; }
  /// Returns the node's id, or 0 before its first start.
  [[nodiscard]] NodeId id() const { return id_; }
  [[nodiscard]] bool is_up() const { return running_ != nullptr; }
  /// Returns whether all shards serve requests.
  [[nodiscard]] bool is_ready() const;
  /// Returns whether a shard could not be opened, or has stopped because of a failure. The node
  /// must then be restarted.
  [[nodiscard]] bool is_broken() const;
  /// Returns null before the first epoch and while the node is down.
  [[nodiscard]] std::shared_ptr<const RingView> view() const;
  /// Builds an up-to-date view of the cluster, as `status` does. The node must be up.
  [[nodiscard]] std::shared_ptr<const RingView> fresh_view() const;
  /// Calls Control::propose. The node must be up.
  void propose(std::shared_ptr<const Epoch> next, Control::Decided done);
  /// Returns whether propose() was ever called for an epoch with this number.
  [[nodiscard]] bool has_proposed(std::uint64_t number) const { return proposed_.contains(number); }
  /// Calls Control::order. The node must be up.
  void order(topology::Order order, Control::Answered done);
  /// Calls Control::flush. The node must be up.
  void flush(std::vector<BucketId> buckets, FlushOrders::Done done);
  /// Calls Control::order_keys. The node must be up.
  void order_keys(const KeyOrder& order, KeysAnswered done);
  /// Returns the store that holds this partition. The node must be ready.
  [[nodiscard]] const Store& store(PartitionId partition) const;
  /// Stops purges, or allows them again. The node must be ready.
  void pause_purges(bool is_paused);
  /// Starts a scrub of all shards. The node must be ready.
  void start_scrubs();
  /// Returns whether all scrubs have ended, and all bad records that they found have been replaced.
  [[nodiscard]] bool is_scrubbed() const;
  [[nodiscard]] ShardStatus status(ShardIndex shard) const;
  /// Returns whether the copy counts towards quorums. The node must be ready.
  [[nodiscard]] bool is_sure(PartitionId partition) const;
  /// These tell whether the node has a copy of the partition, the newest configuration that the
  /// copy has heard of, and the configuration that it has durably fenced, or 0. For these and all
  /// functions below, the node must be ready.
  [[nodiscard]] bool has_copy(PartitionId partition) const;
  [[nodiscard]] ConfigurationNumber heard(PartitionId partition) const;
  [[nodiscard]] ConfigurationNumber fenced(PartitionId partition) const;
  /// These are for a partition that the node is going to own. They tell from which owners it has
  /// durably copied all data, and under which configuration.
  [[nodiscard]] std::vector<NodeId> covered(PartitionId partition) const;
  [[nodiscard]] ConfigurationNumber covered_at(PartitionId partition) const;
  /// Returns whether a log has writes that are not synced yet.
  [[nodiscard]] bool has_unsynced() const;
  /// Returns whether the copy still refuses reads of interval buckets after a power loss. The node
  /// must be ready.
  [[nodiscard]] bool is_in_doubt(PartitionId partition) const;
  /// After a power loss, makes all copies answer again, even if they lack writes. Returns false if
  /// all did already. The node must be ready.
  bool accept_doubts();
  /// Whether the node has noticed that its log was damaged. The node must be ready.
  [[nodiscard]] bool has_damaged_log() const;
  /// Returns how many copies the node has emptied in all its runs because they had missed a purge.
  [[nodiscard]] std::uint64_t destroyed_copies() const;
  [[nodiscard]] SimFileSystem& disk() { return disk_; }
  /// Returns nullptr unless the node runs and has tables of runs.
  [[nodiscard]] const RunTable* runs(ShardIndex shard) const;
  [[nodiscard]] SimTable& table(ShardIndex shard) { return *tables_[shard.value]; }

 private:
  struct Running;

  [[nodiscard]] ShardIndex index_of(PartitionId partition) const;
  [[nodiscard]] Shard& shard_of(PartitionId partition) const;
  [[nodiscard]] bool has_data();
  [[nodiscard]] Result<void> open_doors();
  void on_data_hello(SimSocket socket, wire::Role role);
  void exit_soon();
  void start_later();
  void end_run();

  SimNetwork& network_;
  SimWorld& world_;
  NodeIndex index_;
  std::string name_;
  Settings settings_;
  SimLog log_;
  SimFileSystem disk_;
  std::vector<std::unique_ptr<SimTable>> tables_;
  Random random_;
  NodeId id_;
  std::uint64_t boot_ = 1;              // changes whenever the node's machine starts
  std::uint64_t destroyed_before_ = 0;  // copies that earlier runs have emptied
  bool is_gone_ = false;
  bool is_restored_ = false;
  std::uint64_t begun_anew_ = 0;
  bool is_older_ = false;
  std::string build_ = "simulated";
  std::set<std::uint64_t> proposed_;
  std::unique_ptr<Running> running_;
};

}  // namespace coterie::sim
