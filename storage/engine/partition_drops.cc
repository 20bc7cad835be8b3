#include "storage/engine/partition_drops.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "storage/runs/run_limits.h"

namespace coterie {

PartitionDrops::PartitionDrops(const LogStoreParts& parts, const LogStoreOptions& options,
                               ShardData& data, std::shared_ptr<ValueFiles> values, Hooks hooks)
    : parts_(parts),
      options_(options),
      data_(data),
      values_(std::move(values)),
      hooks_(std::move(hooks)),
      retry_timer_(parts.timers, [this] { go_on(); }),
      reclaim_timer_(parts.timers, [this] { reclaim(); }) {}

void PartitionDrops::add(PartitionId partition, LogPosition last_write) {
  drops_.push_back({.partition = partition, .last_write = last_write});
  reclaim_timer_.cancel();
}

void PartitionDrops::stop() {
  lifeline_.cut();
  retry_timer_.cancel();
  reclaim_timer_.cancel();
}

void PartitionDrops::go_on() {
  if (drops_.empty() || is_busy_ || retry_timer_.is_running() || lifeline_.is_cut()) return;
  for (auto at = drops_.begin(); at != drops_.end(); ++at) {
    // Until the last write is in the table, a checkpoint or a replay may bring records back.
    const Reach reach = is_planted("early drop") ? Reach::table : hooks_.reach_of(at->last_write);
    if (reach != Reach::table) hooks_.want_checkpoint(at->last_write);
    if (reach > at->pass) at->rest = range_of(at->partition, options_.partitions);
    at->pass = std::max(at->pass, reach);
    if (reach == Reach::on_its_way || !at->rest) continue;
    submit(std::move(*at));
    drops_.erase(at);
    return;
  }
}

void PartitionDrops::submit(Drop drop) {
  is_busy_ = true;
  ValueFiles::Cut cut{.records = *drop.rest, .entries = options_.checkpoint_part};
  // The leaves go last. So after a crash, the tree shows that the partition may still have records.
  if (drop.pass == Reach::table) cut.with_last = StoredLeaf::range_of(drop.partition);
  auto next = std::make_shared<Result<Bytes>>();
  parts_.checkpoint.submit(
      [values = values_, cut = std::move(cut), next] { *next = values->cut_some(cut); },
      lifeline_.guard([this, drop = std::move(drop), next] { on_cut(drop, std::move(*next)); }));
}

void PartitionDrops::on_cut(Drop drop, Result<Bytes> next) {
  is_busy_ = false;
  // The table can close a file only when the loop no longer reads it.
  parts_.table.end_read();
  troubles_.erase(drop.partition);
  if (!next) {
    troubles_[drop.partition] = "a dropped partition cannot be removed: " + next.error().message;
    retry_timer_.start(options_.full_retry);
  } else if (next->empty()) {
    drop.rest.reset();
  } else {
    drop.rest->from = *std::move(next);
  }
  if (drop.rest || drop.pass != Reach::table) {
    drops_.push_back(std::move(drop));
  } else {
    data_.end_drop(drop.partition);
    if (drops_.empty()) reclaim_timer_.start(limits::reclaim_pause);
  }
  hooks_.on_step();
}

void PartitionDrops::reclaim() {
  parts_.checkpoint.submit([&table = parts_.table] { table.reclaim(); },
                           lifeline_.guard([this] { hooks_.on_step(); }));
}

}  // namespace coterie
