#pragma once

#include <functional>
#include <map>

#include "base/ids.h"
#include "node/replica/fence_state.h"
#include "node/shard/copies/durable_gate.h"
#include "storage/store.h"

namespace coterie {

/// The fences of one shard (docs/architecture.md, Changes of owners). A fence says which
/// configuration of a partition this node knows. Once it is durable, requests of older
/// configurations are refused even after a crash. Used by one thread.
class CopyFences {
 public:
  /// Called when a fence has become durable. It is not called if a later fence of the same
  /// partition became durable first.
  using OnDurable = std::function<void(PartitionId, ConfigurationNumber)>;

  CopyFences(Store& store, DurableGate& gate, OnDurable on_durable)
      : store_(store), gate_(gate), on_durable_(std::move(on_durable)) {}

  /// Returns the newest fence, which may not be durable yet. Returns an empty one if there is none.
  [[nodiscard]] replica::FenceState newest(PartitionId partition) const;
  /// Returns the configuration of the newest durable fence, or 0 if there is none.
  [[nodiscard]] ConfigurationNumber durable(PartitionId partition) const;
  /// Returns the fence that was stored before the last restart. If it is unreadable, returns an
  /// empty fence, which makes a partly filled copy start filling from scratch.
  [[nodiscard]] replica::FenceState load(PartitionId partition);
  /// Replaces the newest fence in memory. Call store() to make it durable.
  void set(PartitionId partition, const replica::FenceState& fence) { newest_[partition] = fence; }
  /// Writes the partition's newest fence to the log, and requests a sync.
  void store(PartitionId partition);
  /// Removes the partition's fences from memory. Call this when the partition's records and its
  /// stored fence have been erased.
  void forget(PartitionId partition);

 private:
  void on_synced(PartitionId partition, ConfigurationNumber configuration);

  Store& store_;
  DurableGate& gate_;
  OnDurable on_durable_;
  std::map<PartitionId, replica::FenceState> newest_;
  std::map<PartitionId, ConfigurationNumber> durable_;
};

}  // namespace coterie
