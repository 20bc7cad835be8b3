#include "node/shard/copies/copy_fences.h"

#include <span>
#include "base/planted.h"

namespace coterie {

replica::FenceState CopyFences::newest(PartitionId partition) const {
  const auto at = newest_.find(partition);
  return at == newest_.end() ? replica::FenceState{} : at->second;
}

ConfigurationNumber CopyFences::durable(PartitionId partition) const {
  const auto at = durable_.find(partition);
  return at == durable_.end() ? ConfigurationNumber{0} : at->second;
}

replica::FenceState CopyFences::load(PartitionId partition) {
  const auto stored = store_.read(Space::meta, replica::fence_state_key(partition));
  if (!stored || !stored->value) return {};
  const auto state = replica::decode_fence_state(*stored->value);
  if (!state) return {};
  gate_.call(stored->rests_on, [this, partition, configuration = state->configuration] {
    on_synced(partition, configuration);
  });
  return *state;
}

void CopyFences::store(PartitionId partition) {
  const auto& fence = newest_.at(partition);
  Write write{.space = Space::meta,
              .key = replica::fence_state_key(partition),
              .value = replica::encode_fence_state(fence),
              .frees_room = true};
  const auto position = store_.append(std::span(&write, 1));
  if (!position) return;  // the store has stopped, so no fence can be stored
  store_.request_sync();
  if (is_planted("early fence")) return on_synced(partition, fence.configuration);
  gate_.call(*position, [this, partition, configuration = fence.configuration] {
    on_synced(partition, configuration);
  });
}

void CopyFences::on_synced(PartitionId partition, ConfigurationNumber configuration) {
  auto& known = durable_[partition];
  if (configuration <= known) return;
  known = configuration;
  on_durable_(partition, configuration);
}

void CopyFences::forget(PartitionId partition) {
  newest_.erase(partition);
  durable_.erase(partition);
}

}  // namespace coterie
