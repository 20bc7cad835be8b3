#pragma once

#include <cstdint>

#include "base/instant.h"
#include "node/registers/call.h"

namespace coterie::service {

/// Says which nodes may serve a read of registers as a guest, in place of its coordinator.
enum class Guest : std::uint8_t {
  none,
  owner,     ///< for a read of one register
  any_node,  ///< for a read that names further registers
};

/// An admitted read for a guest. The number of its call is its ClientHandle.
struct GuestRead {
  registers::Call call;
  Bytes key;  ///< the stored key of its register
  Instant deadline;
  bool has_others = false;
};

}  // namespace coterie::service
