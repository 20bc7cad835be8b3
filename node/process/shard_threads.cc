#include "node/process/shard_threads.h"

#include <utility>

#include "base/limits.h"
#include "node/process/descriptor_watch.h"
#include "node/process/node_memory.h"

namespace coterie {

void ShardThreads::start(ShardLifecycle::Options options, Mesh& mesh, OnOpened opened) {
  const std::uint64_t filter_bytes = filter_memory_bytes(memory_) / options.shard.shards;
  apply_memory_plan(memory_, options);
  options.shard.coordinator.functions = functions_;
  options.shard.file_rules = file_rules_;
  options.store.compaction_turn = compaction_turn_;
  options.store.open_value_files =
      value_files_kept_open(descriptor_use().most, options.shard.shards);
  threads_.push_back(std::make_unique<ShardThread>(
      roles_,
      ShardThread::Options{
          .shard = std::move(options),
          .place = drives_.place(ShardIndex{static_cast<std::uint16_t>(threads_.size())}),
          .filter_bytes = filter_bytes,
          .ports = ports_,
          .tasks = tasks_,
          .tls = tls_,
          .cut = cut_},
      mesh, log_, std::move(opened)));
}

bool ShardThreads::post(ShardIndex shard, std::move_only_function<void(ShardLifecycle&)> task) {
  return threads_[shard.value]->post(std::move(task));
}

void ShardThreads::end(std::function<void()> ended) {
  for (const auto& thread : threads_) thread->stop();
  join();
  ended();
}

void ShardThreads::drop() {
  for (const auto& thread : threads_) thread->drop();
  join();
}

/// Waits for all threads before it destroys the first shard, because a running shard may still send
/// requests to any other one.
void ShardThreads::join() {
  for (const auto& thread : threads_) thread->join();
  threads_.clear();
}

}  // namespace coterie
