#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "node/process/shard_loops.h"
#include "node/process/shard_thread.h"
#include "node/service/file_rules.h"

namespace coterie {

/// The threads of a node's shards.
class ShardThreads final : public ShardLoops {
 public:
  /// `drives` and `roles` must outlive this object.
  ShardThreads(const Drives& drives, const RecordRoles& roles, Ports ports,
               std::shared_ptr<Tls> tls, std::shared_ptr<const NetworkCut> cut, Log& log)
      : drives_(drives),
        roles_(roles),
        ports_(std::move(ports)),
        tls_(std::move(tls)),
        cut_(std::move(cut)),
        log_(log) {}

  void start(ShardLifecycle::Options options, Mesh& mesh, OnOpened opened) override;
  [[nodiscard]] bool post(ShardIndex shard,
                          std::move_only_function<void(ShardLifecycle&)> task) override;
  /// Joins all shard threads, and calls `ended` before returning.
  void end(std::function<void()> ended) override;
  void drop() override;
  /// Hands a connection over to `shard`, which must already be serving requests.
  void adopt(ShardIndex shard, GreetedSocket socket) {
    threads_[shard.value]->adopt(std::move(socket));
  }
  /// Hands a connection from an additional port, such as the Redis port, to a shard chosen
  /// round-robin. `port` is an index into ports(). The shards must already be serving requests.
  void adopt(std::size_t port, GreetedSocket socket) {
    threads_[adopted_++ % threads_.size()]->adopt(port, std::move(socket));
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
  void join();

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
};

}  // namespace coterie
