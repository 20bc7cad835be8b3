#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "storage/checkpointer.h"
#include "storage/committer.h"
#include "storage/shard_data.h"
#include "storage/store.h"
#include "storage/table.h"

namespace coterie {

/// Decides whether a store accepts writes, and says why not.
class StoreHealth {
 public:
  /// LogStoreOptions::table_reserve_bytes explains the last argument.
  StoreHealth(const Table& table, const ShardData& data, std::uint64_t table_reserve_bytes)
      : table_(table), data_(data), table_reserve_bytes_(table_reserve_bytes) {}

  /// Updates state() and reason(). Returns true if the store is read_only just because the table
  /// lacks room. The caller must then call update() again after a pause. Otherwise the store would
  /// not notice new free space, because it refuses writes without trying them.
  bool update(const Committer& committer, const Checkpointer& checkpointer);
  /// Stops the store for good.
  void stop(std::string reason) { enter(StoreState::stopped, std::move(reason)); }

  [[nodiscard]] StoreState state() const { return state_; }
  /// An explanation for people. Empty while the state is healthy.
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
