#include "node/process/shard_threads.h"

#include <utility>

#include "base/env/uv/uv_byte_streams.h"
#include "base/limits.h"
#include "node/process/descriptor_watch.h"
#include "node/process/node_memory.h"

namespace coterie {

void ShardThreads::start(ShardLifecycle::Options options, Mesh& mesh, OnOpened opened) {
  const std::uint16_t shards = options.shard.shards;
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
          .filter_bytes = filter_memory_bytes(memory_) / shards,
          .index_bytes = index_memory_bytes(memory_) / shards,
          .ports = ports_,
          .tasks = tasks_,
          .tls = tls_,
          .cut = cut_},
      mesh, log_, std::move(opened)));
}

bool ShardThreads::post(ShardIndex shard, std::move_only_function<void(ShardLifecycle&)> task) {
  return threads_[shard.value]->post(std::move(task));
}

void ShardThreads::set_stuck(ShardIndex shard, bool is_stuck) {
  ShardThread& thread = *threads_[shard.value];
  if (!is_stuck) return thread.mark_running();
  for (ShardThread::Arrival& arrival : thread.mark_stuck())
    hand_over(shard.value, std::move(arrival));
}

void ShardThreads::hand_over(std::size_t first, ShardThread::Arrival arrival) {
  // Any shard serves a client, but a node needs the shard that it has named.
  const bool is_peer = !arrival.port && arrival.socket.theirs.view().role == wire::Role::peer;
  for (std::size_t i = 0; i < (is_peer ? 1 : threads_.size()); ++i) {
    ShardThread& thread = *threads_[(first + i) % threads_.size()];
    if (!thread.is_stuck()) return thread.adopt(std::move(arrival));
  }
  const Error why{
      .code = ErrorCode::unavailable,
      .message = "a shard of this node is stuck, because its disk hangs; use another node"};
  if (!arrival.port) return refuse(std::move(arrival.socket), why);
  close_with(std::move(arrival.socket), ports_[*arrival.port].refusal(why));
}

void ShardThreads::end(std::function<void()> ended) {
  for (const auto& thread : threads_) thread->stop();
  joiner_ = std::make_unique<UvWorker>(control_, "end shards");
  joiner_->submit(
      [this] {
        for (const auto& thread : threads_) thread->join();
      },
      [this, then = std::move(ended)] {
        threads_.clear();
        then();
      });
}

void ShardThreads::close() {
  for (const auto& thread : threads_) thread->stop();
  join();
}

void ShardThreads::drop() {
  for (const auto& thread : threads_) thread->drop();
  join();
}

/// Waits for all threads before it destroys the first shard, because a running shard may still send
/// requests to any other one.
void ShardThreads::join() {
  joiner_.reset();
  for (const auto& thread : threads_) thread->join();
  threads_.clear();
}

}  // namespace coterie
