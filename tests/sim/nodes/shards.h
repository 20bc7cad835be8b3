#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "node/process/shard_loops.h"
#include "storage/engine/log_store.h"
#include "storage/runs/run_table.h"
#include "tests/sim/env/transport.h"
#include "tests/sim/nodes/story.h"
#include "tests/sim/nodes/table.h"

namespace coterie::sim {

/// Stands for a Port of a real node. It gets no connections. A node without a port leaves this
/// empty.
struct SimPort {
  std::span<const registers::Function> functions = {};
  std::function<std::unique_ptr<ShardTask>(Shard&, Timers&, Log&)> make_task = {};
};

/// The event loops of a simulated node's shards, as ShardThreads has them in a process. They exist
/// during one run of the node.
class SimShards final : public ShardLoops {
 public:
  /// All of these must outlive this object.
  struct Parts {
    SimNetwork& network;
    NodeIndex node;
    SimFileSystem& disk;
    std::vector<std::unique_ptr<SimTable>>& tables;
    /// Runs tasks on the control loop.
    Mailbox& control;
    Log& log;
  };
  struct Options {
    transfer::HintBook::Limits hints;
    LogStoreOptions store;
    /// If set, some reads must wait for the disk, because a page of the table is not in memory.
    bool has_cold_reads = false;
    /// If set, each shard has a table of runs on the disk, and does not use Parts::tables.
    bool has_runs = false;
    /// If set, a shard now and then refuses a step as if it were short of memory.
    bool brakes = false;
    Duration event_cost{};  ///< see SimTurns
    /// See ShardLifecycle::Options.
    std::string boot;
    bool is_older = false;
    SimPort port;
  };

  SimShards(const Parts& parts, Options options, Random random);
  ~SimShards() override;

  void start(ShardLifecycle::Options options, Mesh& mesh, OnOpened opened) override;
  [[nodiscard]] bool post(ShardIndex shard,
                          std::move_only_function<void(ShardLifecycle&)> task) override;
  void end(std::function<void()> ended) override;
  void drop() override;
  /// Gives a connection to a shard that serves.
  void adopt(ShardIndex shard, SimSocket socket);

  /// Returns true if the shards exist and all of them serve.
  [[nodiscard]] bool are_serving() const;
  /// These functions return nullptr if the shard does not serve or its log is not open.
  [[nodiscard]] Shard* shard(ShardIndex shard) const;
  [[nodiscard]] const LogStore* store(ShardIndex shard) const;
  /// Returns nullptr unless the shard has an open table of runs.
  [[nodiscard]] const RunTable* runs(ShardIndex shard) const;
  /// Makes the shards behave like those of an older version of the program, or normally again.
  void set_older(bool older);
  /// Returns how many copies these shards have emptied because they had missed a purge.
  [[nodiscard]] std::uint64_t destroyed_copies() const;

  /// The names of the files on the node's disk begin with these.
  static constexpr std::string_view log_prefix = "log-";
  static constexpr std::string_view values_prefix = "values-";
  static constexpr std::string_view table_prefix = "table-";
  static constexpr std::string_view run_prefix = "run-";

 private:
  struct Loop;

  void open(Loop& loop, ShardLifecycle::Options options, Mesh& mesh, const OnOpened& opened);
  [[nodiscard]] Transport& connect(Loop& loop, Shard& shard);
  void on_ended();

  Parts parts_;
  Options options_;
  Random random_;
  std::vector<std::unique_ptr<Loop>> loops_;
  std::size_t loops_to_end_ = 0;
  std::function<void()> ended_;
  std::uint64_t destroyed_before_ = 0;  // copies that shards have emptied that exist no more
};

}  // namespace coterie::sim
