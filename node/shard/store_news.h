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
    if (const auto before = std::exchange(encryption_, status.encryption); before != encryption_) {
      if (encryption_ == Encryption::converting) {
        log.info("storage", which() + " encrypts its old data with the current key");
      } else if (before == Encryption::converting) {
        log.info("storage", which() + " has encrypted all its data with the current key");
      }
    }
    if (!std::exchange(has_trouble_, !status.value_trouble.empty()) && has_trouble_) {
      log.warn("storage", which() +
                              " cannot free dead values or encrypt old ones, and tries again: " +
                              status.value_trouble);
    }
    if (std::exchange(state_, status.state) == status.state) return false;
    if (state_ == StoreState::healthy) {
      log.info("storage", which() + " accepts writes again");
    } else {
      log.error("storage", which() + ": " + status.reason);
    }
    return true;
  }

 private:
  StoreState state_ = StoreState::healthy;
  Encryption encryption_ = Encryption::off;
  bool has_trouble_ = false;
};

}  // namespace coterie
