#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "storage/engine/checkpointer.h"
#include "storage/engine/shard_data.h"
#include "storage/log/committer.h"
#include "storage/store.h"
#include "storage/table/table.h"

namespace coterie {

/// Decides whether a store accepts writes and, if it does not, gives the reason.
class StoreHealth {
 public:
  /// `table_reserve_bytes` is the space to keep free in the table. With less free space, the store
  /// accepts only erasures (see LogStoreOptions).
  StoreHealth(const Table& table, const ShardData& data, std::uint64_t table_reserve_bytes)
      : table_(table), data_(data), table_reserve_bytes_(table_reserve_bytes) {}

  /// Updates state() and reason(). Returns true if the store is read_only solely because the table
  /// is out of space. The caller must then call update() again later: a read-only store attempts no
  /// writes, so it would not otherwise notice that space has been freed.
  bool update(const Committer& committer, const Checkpointer& checkpointer);
  /// Stops the store permanently.
  void stop(std::string reason) { enter(StoreState::stopped, std::move(reason)); }

  [[nodiscard]] StoreState state() const { return state_; }
  /// Returns a human-readable explanation of state(). It is empty while the store is healthy.
  [[nodiscard]] const std::string& reason() const { return reason_; }

 private:
  void enter(StoreState state, std::string reason);
  [[nodiscard]] bool is_table_nearly_full() const;

  const Table& table_;
  const ShardData& data_;
  const std::uint64_t table_reserve_bytes_;
  StoreState state_ = StoreState::healthy;
  std::string reason_;
};

}  // namespace coterie
