#pragma once

#include <string>
#include <utility>

#include "base/ids.h"
#include "base/log.h"
#include "storage/store.h"

namespace coterie {

/// Writes a line to the node's log when the state of a shard's store changes.
class StoreNews {
 public:
  /// Returns true if `status.state` is new.
  bool tell(const StoreStatus& status, ShardIndex shard, Log& log) {
    const auto which = [shard] { return "shard " + std::to_string(shard.value); };
    tell_encryption(status.encryption, shard, log);
    if (!std::exchange(has_trouble_, !status.value_trouble.empty()) && has_trouble_) {
      log.warn("storage", which() +
                              " cannot free dead values or encrypt old ones, and tries again: " +
                              status.value_trouble);
    }
    if (!std::exchange(has_table_trouble_, !status.table_trouble.empty()) && has_table_trouble_) {
      log.warn("storage", which() + " cannot merge the files of its table, and tries again: " +
                              status.table_trouble);
    }
    if (std::exchange(state_, status.state) == status.state) return false;
    if (state_ == StoreState::healthy) {
      log.info("storage", which() + " accepts writes again");
    } else {
      log.error("storage", which() + ": " + status.reason);
    }
    return true;
  }

  /// Call this also when the shard starts, because the work may end before any other news.
  void tell_encryption(Encryption encryption, ShardIndex shard, Log& log) {
    const auto before = std::exchange(encryption_, encryption);
    if (before == encryption) return;
    const std::string which = "shard " + std::to_string(shard.value);
    if (encryption == Encryption::converting) {
      log.info("storage", which + " encrypts its old data with the current key");
    } else if (before == Encryption::converting) {
      log.info("storage", which + " has encrypted all its data with the current key");
    }
  }

  /// Returns true if the store has just begun to wait for the refill of a record.
  bool needs_scrub(const StoreStatus& status) {
    return !std::exchange(waits_for_refill_, status.waits_for_refill) && status.waits_for_refill;
  }

 private:
  StoreState state_ = StoreState::healthy;
  Encryption encryption_ = Encryption::off;
  bool has_trouble_ = false;
  bool has_table_trouble_ = false;
  bool waits_for_refill_ = false;
};

}  // namespace coterie
