#include "node/shard/copies/purge_states.h"

#include <span>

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

void PurgeStates::add(PartitionId partition, const replica::PurgeState& state) {
  if (state.is_destroyed) destroyed_.insert(partition);
  if (state.is_emptying) emptying_.insert(partition);
}

void PurgeStates::forget(PartitionId partition) {
  destroyed_.erase(partition);
  emptying_.erase(partition);
  dropped_.erase(partition);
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
  emptying_.insert(copy.partition());
  dropped_.erase(copy.partition());
  (void)keep(copy);
}

Result<void> PurgeStates::empty(const replica::PartitionCopy& copy) {
  const PartitionId partition = copy.partition();
  if (!is_emptying(partition)) return {};
  // A tree leaves out damaged records, and registers that have only promised a ballot. Neither can
  // bring old data back.
  const PartitionTree* tree = store_.tree(partition);
  if (!dropped_.contains(partition) && tree != nullptr && tree->root().records > 0) {
    if (auto done = writer_.drop(partition); !done) return done;
  }
  dropped_.insert(partition);
  if (store_.is_dropping(partition)) return {};
  Write write = write_of(copy, false);
  if (auto done = store_.append({&write, 1}); !done) return std::unexpected(done.error());
  emptying_.erase(partition);
  dropped_.erase(partition);
  return {};
}

}  // namespace coterie
