#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include "storage/engine/checkpointer.h"
#include "storage/engine/log_store_options.h"
#include "storage/engine/shard_data.h"
#include "storage/log/committer.h"
#include "storage/store.h"
#include "storage/table/table.h"

namespace coterie {

/// Decides whether a store accepts writes and, if it does not, gives the reason.
class StoreHealth {
 public:
  /// The arguments must outlive this object.
  StoreHealth(const LogStoreParts& parts, const ShardData& data, const ValueFiles& values,
              const LogStoreOptions& options)
      : files_(parts.files), table_(parts.table), data_(data), values_(values), options_(options) {}

  /// Updates state() and reason(). Call this regularly while the store is read_only. The store
  /// attempts no writes then, so only this call notices that there is free space again.
  void update(const Committer& committer, const Checkpointer& checkpointer);
  /// Fails with read_only if there is no room for the writes. Even a healthy store may have none
  /// for a large value.
  [[nodiscard]] Result<void> check_room(std::span<const Write> writes);
  /// Returns why a healthy store still has no room for the last large value that it has refused.
  /// Returns an empty string if there is no such value.
  [[nodiscard]] std::string lack_of_room() const;
  /// Returns true if the store would refuse writes after `more_bytes` of the room were taken.
  [[nodiscard]] bool is_table_nearly_full(std::uint64_t more_bytes = 0) const;
  /// Stops the store permanently.
  void stop(std::string reason) { enter(StoreState::stopped, std::move(reason)); }

  /// See Store::is_too_full_for().
  [[nodiscard]] bool is_too_full_for(std::size_t value_bytes) const {
    return state_ == StoreState::read_only || !has_room_for({value_bytes, true});
  }
  [[nodiscard]] StoreState state() const { return state_; }
  /// Returns a human-readable explanation of state(). It is empty while the store is healthy.
  [[nodiscard]] const std::string& reason() const { return reason_; }

 private:
  struct Need {
    std::size_t bytes = 0;
    bool adds_data = false;
  };

  void enter(StoreState state, std::string reason);
  [[nodiscard]] bool has_room_for(Need need) const;
  [[nodiscard]] std::uint64_t promised_bytes(std::size_t more_bytes) const;
  [[nodiscard]] std::unexpected<Error> refuse(const std::string& why) const;

  const FileSystem& files_;
  const Table& table_;
  const ShardData& data_;
  const ValueFiles& values_;
  const LogStoreOptions& options_;
  StoreState state_ = StoreState::healthy;
  std::string reason_;
  Need refused_;  // the last value that was too large for the room left
};

}  // namespace coterie
