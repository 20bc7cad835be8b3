#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/env/posix/posix_file.h"
#include "base/env/tls/tls_status.h"
#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_worker.h"
#include "base/log.h"
#include "gossip/counters.h"
#include "node/common/account_status.h"
#include "node/common/file_status.h"
#include "node/common/identity.h"
#include "node/config/config.h"
#include "node/control/control.h"
#include "node/process/activity_survey.h"
#include "node/process/lifecycle.h"
#include "node/process/listeners.h"
#include "node/process/measurements.h"
#include "node/process/shard_threads.h"
#include "node/service/activity/process_use.h"

namespace coterie {

/// What a node knows about itself and about other nodes at one moment.
struct NodeStatus {
  NodeId node;
  RunId run;
  std::string build;
  Duration uptime{0};
  Config config;
  /// The ring and the state of its members; nullptr if there is no epoch yet.
  std::shared_ptr<const RingView> view;
  /// Reasons why this node does not belong to a cluster, and what to do.
  std::vector<std::string> blockers;
  /// The nodes that are running but whose gossip does not reach this node, each with the reason.
  /// Keyed by the address of the node's gossip door.
  std::map<Address, Silence> silences = {};
  /// If another process is using this node's id, this text tells the operator what to do. Otherwise
  /// nullopt.
  std::optional<std::string> double_trouble = {};
  /// Why this node's copies cannot get their votes in linearizable buckets back, and what to do.
  std::optional<std::string> fence_obstacle = {};
  std::vector<ShardStatus> shards;  // the status of each shard that answered in time
  std::size_t shards_total = 0;
  /// The changes of owners that are in progress, as far as this node knows.
  std::vector<ChangeProgress> changes;
  NodeNames names = {};
  OpenOrders open_orders = {};
  gossip::Counters gossip;
  ClockStatus clock;
  std::uint32_t local_health = 1;
  std::uint64_t resident_bytes = 0;
  std::uint64_t disk_free_bytes = 0;
  DescriptorUse descriptors;
  std::uint64_t disk_total_bytes = 0;
  WallTime started;
  activity::ProcessUse process;
  Traffic control_traffic;  // the TCP traffic of the control loop
  TlsStatus tls = {};
  FileStatus files = {};
  AccountStatus accounts = {};
  std::string obstacle = {};                          ///< see Node::delay_readiness_with()
  std::vector<autopilot::Hold> autopilot_holds = {};  ///< see Control::autopilot_holds()
  std::vector<std::string> unused_folders = {};       ///< see Drives::Figures
};

/// Returns the number of shards for open_identity(). `is_new` is true for an empty data directory.
[[nodiscard]] std::uint16_t shards_wanted(const Config& config, bool is_new);
/// Opens the data directory, and makes it if it is missing. An error says what to do.
[[nodiscard]] Result<std::unique_ptr<PosixFileSystem>> open_data_directory(const Config& config);

/// One node. Its control loop runs on the thread that calls run(). Each shard has a thread of its
/// own.
class Node {
 public:
  /// A node that only asks learns who the members are, but never becomes one.
  enum class Purpose : std::uint8_t { serve, ask };
  /// Locks the data directory and opens the doors. An error says what is wrong and what to do.
  [[nodiscard]] static Result<std::unique_ptr<Node>> open(Config config, const RecordRoles& roles,
                                                          Ports ports, Log& log,
                                                          Purpose purpose = Purpose::serve);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Gives each shard a task, and returns its index for Shard::task(). Call this before run().
  std::size_t add_task(MakeShardTask make) { return shards_.add_task(std::move(make)); }
  /// Sets the register functions of client protocols. They must outlive the node. Call this before
  /// run().
  void set_functions(std::span<const registers::Function> functions) {
    shards_.set_functions(functions);
  }
  /// Call this before run().
  void set_file_rules(service::FileRules rules) { shards_.set_file_rules(rules); }
  /// Sets the source of NodeStatus::files. Call this before run().
  void report_files_with(std::function<FileStatus()> report) { report_files_ = std::move(report); }
  /// Sets the source of NodeStatus::accounts. Call this before run().
  void report_accounts_with(std::function<AccountStatus()> report) {
    report_accounts_ = std::move(report);
  }
  /// Sets Lifecycle::Parts::review, which runs on the control loop. Call this before run().
  void review_views_with(std::function<ViewVerdict(const RingView&)> review) {
    review_ = std::move(review);
  }
  /// The node is not ready while `obstacle` returns a reason. Call this before run().
  void delay_readiness_with(std::function<std::string()> obstacle) {
    obstacle_ = std::move(obstacle);
  }
  /// `note` gets each new action of the autopilot, on the control loop. Call this before run().
  void note_actions_with(std::function<void(const autopilot::Action&)> note) {
    note_action_ = std::move(note);
  }
  /// Serves requests until stop() is called. Returns an error if the node has to exit for another
  /// reason, for example because a shard cannot be opened.
  [[nodiscard]] Result<void> run();
  /// Returns true if run() has ended only so that the node starts again.
  [[nodiscard]] bool wants_restart() const { return lifecycle_.wants_restart(); }
  /// Returns the member that the node must recover as before it starts again, if any.
  [[nodiscard]] const std::optional<Comeback::Order>& comeback() const {
    return lifecycle_.comeback();
  }
  /// Serves for `node.stop_delay_s`, finishes the requests in progress (for at most
  /// limits::drain_most), leaves the cluster's gossip and writes checkpoints. Then run() returns.
  /// This may be called from any thread, and more than once.
  void stop();
  /// Reloads the TLS certificates without closing any connections. On failure, logs and returns the
  /// error, and the node keeps its old certificates. May be called from any thread.
  Result<void> read_files_again();
  /// Makes the node reload its TLS files by itself when they change. `done` gets each new result,
  /// on another thread. Call this before run().
  void watch_tls_files(std::function<void(const Result<void>&)> done);

  /// Collects the node's status and passes it to `done` on the control loop within three seconds.
  /// The status omits shards that have not answered by then. May be called from any thread. Returns
  /// false if the node is too busy or stopping.
  bool ask_status(std::function<void(NodeStatus)> done);
  /// Sets the callback that builds this node's activity report. Call this before run().
  void report_activity_with(std::string (*describe)(const NodeStatus&));
  /// Fetches the activity reports of all nodes, and calls `done` with them on the control loop. It
  /// may be called from any thread. Returns false if the node is too busy or stopping.
  bool ask_activity(activity::Survey::Done done);
  /// Passes an operator's order, such as a change to the ring, to the control loop, which calls
  /// `done` with the answer. May be called from any thread. Returns false if the node is too busy
  /// or stopping.
  bool order(topology::Order order, Control::Answered done);
  /// Like order(), but for Control::flush().
  bool flush(std::vector<BucketId> buckets, FlushOrders::Done done);
  /// Like order(), but for an operator's order to list or change the gossip keys.
  bool order_keys(KeyOrder order, KeysAnswered done);
  /// Like order(), but asks what the autopilot would do now.
  bool advise(Autopilot::Advised done);
  /// Runs `task` on the thread of the shard that holds the partition. May be called from any
  /// thread. Returns false if the node is too busy or stopping. The task is dropped if the shards
  /// are not running.
  bool post_to(PartitionId partition, std::move_only_function<void(Shard&)> task);

  /// Runs `work` on the thread that writes the data directory's small files, after all earlier
  /// writes. It runs even if that disk hangs for a while. Call this on the control loop.
  void use_files(std::move_only_function<void()> work) {
    worker_.submit(std::move(work), [] {});
  }

  [[nodiscard]] NodeId id() const { return lifecycle_.options().identity.node; }
  [[nodiscard]] const Config& config() const { return lifecycle_.options().config; }
  /// Returns the node's TLS setup, or null if the node has no certificate.
  [[nodiscard]] const std::shared_ptr<Tls>& tls() const { return tls_; }

 private:
  Node(Control::Options options, const RecordRoles& roles, Ports ports, Log& log,
       std::unique_ptr<PosixFileSystem> files, DirectoryLock lock, Drives drives,
       std::shared_ptr<Tls> tls, const std::shared_ptr<const NetworkCut>& cut);
  [[nodiscard]] Lifecycle::Parts lifecycle_parts();
  void look_at_machine();
  void collect_status(Duration patience, std::function<void(NodeStatus)> done);
  void fill_status(Duration timeout, std::function<void(NodeStatus)> done);
  void log_expiry_daily();

  Log& log_;
  std::unique_ptr<PosixFileSystem> files_;
  DirectoryLock lock_;
  const Drives drives_;
  std::shared_ptr<Tls> tls_;
  UvLoop loop_;
  Instant started_;
  WallTime started_wall_ = loop_.clock().wall_now();
  UvWorker worker_;                     // for the data directory
  std::optional<UvWorker> tls_worker_;  // for the certificates, which may lie on another disk
  Measurements measurements_{loop_, drives_};
  ShardThreads shards_;
  Lifecycle lifecycle_;
  Listeners listeners_;
  std::function<FileStatus()> report_files_;
  std::function<AccountStatus()> report_accounts_;
  std::function<ViewVerdict(const RingView&)> review_;
  std::function<std::string()> obstacle_;
  std::function<void(const autopilot::Action&)> note_action_;
  activity::Survey survey_{lifecycle_.control().survey(), lifecycle_.options().identity.node};
};

}  // namespace coterie
