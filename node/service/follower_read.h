#pragma once

#include <cstdint>

#include "base/instant.h"
#include "node/registers/call.h"

namespace coterie::service {

/// Says which followers may serve a read of registers. A follower is a node that is not the
/// register's coordinator.
enum class Followers : std::uint8_t {
  none,
  owner,     ///< for a read of one register
  any_node,  ///< for a read that names further registers
};

/// An admitted read that a follower serves. The number of its call is its ClientHandle.
struct FollowerRead {
  registers::Call call;
  Bytes key;  ///< the stored key of its register
  Instant deadline;
  bool has_others = false;
};

}  // namespace coterie::service
