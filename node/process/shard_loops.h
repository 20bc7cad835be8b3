#pragma once

#include <functional>

#include "base/error.h"
#include "base/ids.h"
#include "node/common/shard_evidence.h"
#include "node/process/loop_check.h"
#include "node/service/mesh.h"
#include "node/shard/shard_lifecycle.h"

namespace coterie {

/// The event loops on which the shards of a node run. In production, each loop has its own thread.
/// In a simulation, the simulator drives them.
class ShardLoops {
 public:
  /// Called on the shard's loop once the shard has read its log, or has failed to.
  using OnOpened = std::function<void(Result<OwnLog>)>;

  virtual ~ShardLoops() = default;
  /// Starts the event loop of one more shard: the first call starts shard 0, the second shard 1,
  /// and so on. The shard then reads its log on that loop.
  virtual void start(ShardLifecycle::Options options, Mesh& mesh, OnOpened opened) = 0;
  /// Runs a task on a shard's loop, provided that the shard has opened its log. The control loop
  /// and all shards may call this. Returns false if the shard's mailbox is full, or the loop is
  /// stuck or has ended.
  [[nodiscard]] virtual bool post(ShardIndex shard,
                                  std::move_only_function<void(ShardLifecycle&)> task) = 0;
  /// Says what the loop has done since the last call. Call this once a second. The default is for
  /// loops that cannot block.
  [[nodiscard]] virtual LoopState poll(ShardIndex /*shard*/) { return LoopState::answers; }
  /// A shard that gets stuck loses its connections. It gets no connections or tasks while it is
  /// stuck.
  virtual void set_stuck(ShardIndex /*shard*/, bool /*is_stuck*/) {}
  /// Closes the logs, ends all loops and destroys the shards. Then it calls `ended` on the control
  /// loop, either within this call or later.
  virtual void end(std::function<void()> ended) = 0;
  /// Stops all loops and destroys the shards immediately, as a crash would. Requests in progress
  /// are dropped, and the logs are not closed. If an end() is still pending, its callback is never
  /// called.
  virtual void drop() = 0;
};

}  // namespace coterie
