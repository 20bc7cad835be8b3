#pragma once

#include "node/common/port.h"

namespace coterie::eviction {

/// Returns a port without an address, which gives each shard an Evictor.
[[nodiscard]] Port make_port();

}  // namespace coterie::eviction
