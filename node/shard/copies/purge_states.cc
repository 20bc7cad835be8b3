#include "node/shard/copies/purge_states.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>

#include "base/limits.h"
#include "storage/engine/shard_trees.h"
#include "storage/walker.h"

namespace coterie {

Result<replica::PurgeState> load_purge_state(const Store& store, PartitionId partition) {
  const auto stored = store.get(Space::meta, replica::purge_state_key(partition));
  if (!stored) return std::unexpected(stored.error());
  if (!*stored) return replica::PurgeState{};
  return replica::decode_purge_state(**stored);
}

Write purge_state_write(PartitionId partition, const replica::PurgeState& state) {
  return {.space = Space::meta,
          .key = replica::purge_state_key(partition),
          .value = replica::encode_purge_state(state),
          .frees_room = true};
}

Wanted page_to_erase(const KeyRange& range, BytesView from) {
  return {.key = Bytes(std::max<BytesView>(range.from, from)),
          .to = range.to,
          .records = limits::batch_writes,
          .bytes = SIZE_MAX,
          .detail = Detail::outline};
}

Result<Bytes> erase_page(const Store& store, const Wanted& page, std::vector<Write>& out) {
  return walk_page(store, page, [&out](BytesView key, BytesView value) {
    out.push_back({.key = Bytes(key), .old_leaf_hash = stored_leaf_hash(key, value)});
    return Visit::go_on;
  });
}

void PurgeStates::add(PartitionId partition, const replica::PurgeState& state) {
  if (state.is_destroyed) destroyed_.insert(partition);
  if (state.is_emptying) emptying_[partition];
}

void PurgeStates::forget(PartitionId partition) {
  destroyed_.erase(partition);
  emptying_.erase(partition);
}

Write PurgeStates::write_of(const replica::PartitionCopy& copy, bool is_emptying) const {
  return purge_state_write(copy.partition(), {.generation = copy.generation(),
                                              .purged = copy.purged(),
                                              .is_destroyed = destroyed_.contains(copy.partition()),
                                              .is_emptying = is_emptying});
}

Result<LogPosition> PurgeStates::keep(const replica::PartitionCopy& copy) {
  Write write = write_of(copy, is_emptying(copy.partition()));
  return store_.append(std::span(&write, 1));
}

Result<LogPosition> PurgeStates::raise(replica::PartitionCopy& copy, Generation generation) {
  if (generation > copy.generation()) {
    copy.raise_generation(generation);
    return keep(copy);
  }
  // The generation needs no raising. But an earlier call may have raised it only a moment ago, so
  // return the log position of that write, which may not be durable yet.
  const auto stored = store_.read(Space::meta, replica::purge_state_key(copy.partition()));
  if (!stored) return std::unexpected(stored.error());
  return stored->rests_on;
}

void PurgeStates::begin_emptying(const replica::PartitionCopy& copy) {
  emptying_[copy.partition()];
  (void)keep(copy);
}

Result<void> PurgeStates::empty_some(const replica::PartitionCopy& copy, const KeyRange& range) {
  const PartitionId partition = copy.partition();
  std::vector<Write> writes;
  const auto next = erase_page(store_, page_to_erase(range, emptying_.at(partition)), writes);
  if (!next) return std::unexpected(next.error());
  if (next->empty()) writes.push_back(write_of(copy, false));
  if (auto done = writer_.write(writes); !done) return std::unexpected(done.error());
  emptying_[partition] = *next;
  if (next->empty()) emptying_.erase(partition);
  return {};
}

Result<void> PurgeStates::empty(const replica::PartitionCopy& copy, const KeyRange& range) {
  while (is_emptying(copy.partition())) {
    if (auto done = empty_some(copy, range); !done) return done;
  }
  return {};
}

}  // namespace coterie
