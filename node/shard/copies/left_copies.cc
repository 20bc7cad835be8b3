#include "node/shard/copies/left_copies.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "node/index/indexes.h"
#include "node/replica/fence_state.h"
#include "node/shard/copies/purge_states.h"
#include "storage/engine/shard_trees.h"
#include "storage/walker.h"

namespace coterie {

void LeftCopies::add(PartitionId partition, std::optional<Generation> purged) {
  Left& left = left_[partition];
  if (purged) left.purged = purged;
}

Result<coordinator::LocalRead> LeftCopies::read(PartitionId partition, BytesView key) const {
  const auto left = left_.find(partition);
  if (left == left_.end() || !left->second.purged) {
    return fail(ErrorCode::not_owner,
                "this node is no longer an owner of partition " + std::to_string(partition.value));
  }
  auto stored = store_.get(Space::records, key);
  if (!stored) return std::unexpected(stored.error());
  const Generation purged = *left->second.purged;
  coordinator::LocalRead out{.generation = purged, .purged = purged};
  if (*stored) out.record = *std::move(*stored);
  return out;
}

void LeftCopies::allow_erasing(PartitionId partition) {
  Left& left = left_.at(partition);
  if (left.phase != Phase::kept) return;
  left.phase = Phase::unlisting;
  left.is_repeated = was_interrupted(partition);
}

bool LeftCopies::was_interrupted(PartitionId partition) const {
  return load_purge_state(store_, partition).value_or(replica::PurgeState{}).is_emptying;
}

bool LeftCopies::has_work() const {
  return std::ranges::any_of(left_, [](auto& entry) { return entry.second.phase != Phase::kept; });
}

std::optional<PartitionId> LeftCopies::next_to_erase() const {
  for (const auto& [partition, left] : left_) {
    const bool is_dropped = left.phase == Phase::dropping && !store_.is_dropping(partition);
    if (left.phase == Phase::unlisting || is_dropped) return partition;
  }
  return std::nullopt;
}

std::optional<Wanted> LeftCopies::next_page(PartitionId partition, const KeyRange& range) const {
  const Left& left = left_.at(partition);
  const index::Indexes* indexes = writer_.indexes();
  if (left.phase != Phase::unlisting || left.is_repeated) return std::nullopt;
  if (indexes == nullptr || !indexes->may_list(partition)) return std::nullopt;
  const bool goes_on = left.newest_index == indexes->newest_id();
  return Wanted{.key = goes_on ? std::max(range.from, left.next_key) : range.from,
                .to = range.to,
                .records = limits::batch_writes,
                .detail = Detail::outline};
}

Result<void> LeftCopies::step(PartitionId partition, const KeyRange& range) {
  Left& left = left_.at(partition);
  if (left.phase == Phase::dropping) return finish(partition);
  if (const auto page = next_page(partition, range)) {
    auto next = unlist(*page);
    if (!next) return std::unexpected(std::move(next).error());
    left.next_key = *std::move(next);
    left.newest_index = writer_.indexes()->newest_id();
    if (!left.next_key.empty()) return {};
  }
  return begin_drop(partition);
}

/// Returns what walk_page() returns.
Result<Bytes> LeftCopies::unlist(const Wanted& page) {
  std::vector<Write> writes;
  auto next = walk_page(store_, page, [&](BytesView key, BytesView value) {
    if (writer_.indexes()->is_indexed(bucket_of_key(key))) {
      writes.push_back({.key = Bytes(key), .old_leaf_hash = stored_leaf_hash(key, value)});
    }
    return Visit::go_on;
  });
  if (!next) return next;
  if (auto done = writer_.write(writes); !done) return std::unexpected(done.error());
  return next;
}

/// While the flag is set, a copy that this node gets for the partition is emptied before its use.
/// Otherwise it could take over what a crash has left of the drop.
Write LeftCopies::emptying_write(PartitionId partition, bool is_emptying) const {
  // If the state is damaged, it is replaced by one that makes a later copy unsure.
  auto state =
      load_purge_state(store_, partition).value_or(replica::PurgeState{.is_destroyed = true});
  state.is_emptying = is_emptying;
  return purge_state_write(partition, state);
}

Result<void> LeftCopies::begin_drop(PartitionId partition) {
  Write write = emptying_write(partition, true);
  if (auto done = store_.append({&write, 1}); !done) return std::unexpected(done.error());
  Left& left = left_.at(partition);
  auto done = left.is_repeated ? writer_.drop(partition) : store_.drop(partition);
  if (done) left.phase = Phase::dropping;
  return done;
}

Result<void> LeftCopies::finish(PartitionId partition) {
  std::array writes = {emptying_write(partition, false),
                       Write{.space = Space::meta, .key = replica::fence_state_key(partition)}};
  if (auto done = store_.append(writes); !done) return std::unexpected(done.error());
  (void)store_.clear_damage(partition);
  left_.erase(partition);
  fences_.forget(partition);
  return {};
}

}  // namespace coterie
