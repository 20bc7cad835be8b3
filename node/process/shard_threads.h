#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_worker.h"
#include "node/process/shard_loops.h"
#include "node/process/shard_thread.h"
#include "node/service/file_rules.h"

namespace coterie {

/// The threads of a node's shards.
class ShardThreads final : public ShardLoops {
 public:
  /// `control` is the control loop. It, `drives` and `roles` must outlive this object.
  ShardThreads(UvLoop& control, const Drives& drives, const RecordRoles& roles, Ports ports,
               std::shared_ptr<Tls> tls, std::shared_ptr<const NetworkCut> cut, Log& log)
      : control_(control),
        drives_(drives),
        roles_(roles),
        ports_(std::move(ports)),
        tls_(std::move(tls)),
        cut_(std::move(cut)),
        log_(log) {}

  void start(ShardLifecycle::Options options, Mesh& mesh, OnOpened opened) override;
  [[nodiscard]] bool post(ShardIndex shard,
                          std::move_only_function<void(ShardLifecycle&)> task) override;
  [[nodiscard]] LoopState poll(ShardIndex shard) override { return threads_[shard.value]->poll(); }
  void set_stuck(ShardIndex shard, bool is_stuck) override;
  /// The shards may have to wait for their disks, so `ended` is called later.
  void end(std::function<void()> ended) override;
  void drop() override;
  /// Like end(), but returns only when the shards have ended. A pending callback is never called.
  void close();
  /// Hands a connection over to `shard`, which must already be serving requests. If that shard is
  /// stuck, a client gets another one. The connection is refused if it can get none.
  void adopt(ShardIndex shard, GreetedSocket socket) {
    hand_over(shard.value, {.socket = std::move(socket)});
  }
  /// Hands a connection from an additional port, such as the Redis port, to a shard chosen
  /// round-robin. `port` is an index into ports(). The shards must already be serving requests.
  void adopt(std::size_t port, GreetedSocket socket) {
    hand_over(adopted_++, {.socket = std::move(socket), .port = port});
  }
  [[nodiscard]] const Ports& ports() const { return ports_; }
  std::size_t add_task(MakeShardTask make) {
    tasks_.push_back(std::move(make));
    return tasks_.size() - 1;
  }
  void set_functions(std::span<const registers::Function> functions) { functions_ = functions; }
  void set_file_rules(service::FileRules rules) { file_rules_ = rules; }
  void set_memory(const MemoryPlan& memory) { memory_ = memory; }

 private:
  void hand_over(std::size_t first, ShardThread::Arrival arrival);
  void join();

  UvLoop& control_;
  const Drives& drives_;
  const RecordRoles& roles_;
  Ports ports_;
  std::vector<MakeShardTask> tasks_;
  std::span<const registers::Function> functions_;
  service::FileRules file_rules_;
  std::shared_ptr<Tls> tls_;
  std::shared_ptr<const NetworkCut> cut_;
  Log& log_;
  MemoryPlan memory_;
  const CompactionTurn compaction_turn_ = std::make_shared<std::atomic<bool>>(false);
  std::size_t adopted_ = 0;
  std::vector<std::unique_ptr<ShardThread>> threads_;
  std::unique_ptr<UvWorker> joiner_;  // waits for the threads after end()
};

}  // namespace coterie
