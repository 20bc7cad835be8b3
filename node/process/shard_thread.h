#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/env/posix/network_cut.h"
#include "base/env/uv/uv_listener.h"
#include "base/env/uv/uv_loop.h"
#include "base/limits.h"
#include "base/log.h"
#include "node/common/port.h"
#include "node/process/drives.h"
#include "node/process/loop_check.h"
#include "node/process/shard_loops.h"

namespace coterie {

/// A shard together with its thread, its libuv loop, its sockets, its log and its table.
/// The control loop creates, stops and destroys it.
class ShardThread {
 public:
  struct Options {
    ShardLifecycle::Options shard;
    /// The shard's folder is created if it does not exist.
    ShardPlace place;
    /// The memory for the filters of the table.
    std::uint64_t filter_bytes = 0;
    std::uint64_t index_bytes = 0;
    Ports ports = {};
    std::vector<MakeShardTask> tasks = {};
    std::shared_ptr<Tls> tls = {};               ///< the node's TLS context; null without TLS
    std::shared_ptr<const NetworkCut> cut = {};  ///< null outside of local clusters
    /// The connection count at which the shard starts refusing clients. Peers are refused at twice
    /// this count.
    std::size_t connections = limits::connections_a_shard;
  };

  /// A new connection.
  struct Arrival {
    GreetedSocket socket;
    /// An index into Options::ports, or nullopt for a client or node whose hello has been read.
    std::optional<std::size_t> port = {};
  };

  ShardThread(const RecordRoles& roles, Options options, Mesh& mesh, Log& log,
              ShardLoops::OnOpened opened);
  ~ShardThread();
  ShardThread(const ShardThread&) = delete;
  ShardThread& operator=(const ShardThread&) = delete;

  /// Runs a task on the shard's thread. The task is dropped if the shard's log is not open. Returns
  /// false if the shard's mailbox is full, or the thread is stuck or has ended.
  [[nodiscard]] bool post(std::move_only_function<void(ShardLifecycle&)> task);
  void adopt(Arrival arrival);
  [[nodiscard]] LoopState poll() { return check_.poll(loop_.mailbox()); }
  [[nodiscard]] bool is_stuck() const { return is_stuck_; }
  /// Resets the shard's connections, and returns those that it has not taken over yet.
  [[nodiscard]] std::deque<Arrival> mark_stuck();
  void mark_running() { is_stuck_ = false; }
  /// Refuses new requests, closes the store and stops the thread. Does not wait for the thread to
  /// exit.
  void stop();
  /// Stops the thread without closing the store, as a crash would. Does not wait for the thread to
  /// exit.
  void drop() { loop_.stop(); }
  /// Waits for the thread to exit. Call stop() or drop() first. Any tasks that other shards still
  /// post to this one are refused.
  void join();

 private:
  struct Running;
  void run(const ShardLoops::OnOpened& opened);
  [[nodiscard]] Result<std::unique_ptr<Running>> open();
  [[nodiscard]] Transport& connect(Shard& shard);
  void take_arrival();
  void take_native(GreetedSocket socket);

  const RecordRoles& roles_;
  Options options_;
  Mesh& mesh_;
  Log& log_;
  UvLoop loop_;
  LoopCheck check_;
  std::atomic<bool> is_stuck_ = false;
  std::mutex mutex_;              // guards arrivals_
  std::deque<Arrival> arrivals_;  // each has a task in the mailbox, which limits their number
  bool is_stopping_ = false;
  // The open shard with its files, workers and connections. Used only on the shard's thread.
  std::unique_ptr<Running> running_;
  std::thread thread_;
};

}  // namespace coterie
