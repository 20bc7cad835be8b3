// The part of Lifecycle that shuts down the shards when the node stops or is no longer a member.

#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "node/process/lifecycle.h"

namespace coterie {

void Lifecycle::stop() {
  if (std::exchange(is_stopping_, true)) return;
  parts_.log.info("node", "stopping");
  parts_.close_doors();
  parts_to_end_ = 1;
  if (has_begun() && !is_retired_) parts_to_end_ += drain_shards([this] { on_part_ended(); });
  // This timeout completes the shutdown even if the shards do not finish.
  stop_timer_ = parts_.timers.start(2 * Duration(limits::drain_most), [this] {
    parts_to_end_ = 1;
    on_part_ended();
  });
  control_.leave([this] { on_part_ended(); });
}

std::size_t Lifecycle::drain_shards(const std::function<void()>& drained) {
  std::size_t shards = 0;
  for_each_shard([&](ShardIndex shard) {
    const bool posted = post(shard, [this, drained](Shard& running) {
      running.drain([this, drained] { (void)parts_.mailbox.post(drained); });
    });
    if (posted) ++shards;
  });
  return shards;
}

void Lifecycle::on_part_ended() {
  if (parts_to_end_ == 0) return;
  if (--parts_to_end_ > 0) return;
  parts_.timers.cancel(stop_timer_);
  finish();
}

/// Stops serving, because this node is no longer a member or is being removed as dead. Clients are
/// told to use other nodes, and requests in flight are completed. The control loop keeps running,
/// so that operators can ask the node why it has stopped serving.
void Lifecycle::retire(const std::shared_ptr<const RingView>& view) {
  is_retired_ = true;
  parts_.log.warn("node",
                  "this node stops serving, because it is no longer a member of the cluster");
  parts_.close_doors();
  // If the shards are not serving yet, they have no requests to complete. begin_shards() will end
  // them instead of starting them.
  if (!has_begun()) return;
  for_each_shard([&](ShardIndex shard) {
    (void)post(shard, [view](Shard& running) { running.set_view(view); });
  });
  const auto on_drained = [this] {
    if (--parts_to_retire_ == 0 && !is_stopping_) end_shards();
  };
  parts_to_retire_ = 1 + drain_shards(on_drained);
  on_drained();
}

/// Ends the process if this removed node has become a member again, for example because its removal
/// was aborted. After a restart, the node catches up like any node that was down for a while.
void Lifecycle::look_at_return() {
  if (!control_.is_member() || !outcome_) return;
  const char* why = "this node is a member of the cluster again; start it again";
  parts_.log.warn("node", why);
  outcome_ = fail(ErrorCode::unavailable, why);
  // Defer stop() to a later turn, because a method of Control is still on the call stack.
  if (!parts_.mailbox.post([this] { stop(); })) parts_.exit();
}

/// Shuts this node down immediately, because its data directory was restored to an older state.
/// Requests in flight are dropped, because their answers could be wrong.
void Lifecycle::on_restored(const Error& why) {
  outcome_ = std::unexpected(why);
  is_stopping_ = true;
  parts_.close_doors();
  // Defer shutting down the shards to a later turn, because a method of Control is still on the
  // call stack.
  const bool posted = parts_.mailbox.post([this] {
    parts_.shards.drop();
    stage_ = Stage::none;
    finish();
  });
  check(posted, "a node that must end can tell itself so");
}

void Lifecycle::finish() {
  if (std::exchange(is_finished_, true)) return;
  if (stage_ == Stage::none) return parts_.exit();
  end_shards();
}

void Lifecycle::end_shards() {
  if (std::exchange(stage_, Stage::ending) == Stage::ending) return;
  parts_.shards.end([this] {
    stage_ = Stage::none;
    shards_opened_ = 0;
    if (is_finished_) parts_.exit();
  });
}

}  // namespace coterie
