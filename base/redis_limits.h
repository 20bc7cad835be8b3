#pragma once

#include <chrono>
#include <cstddef>

/// The limits of the Redis protocol. docs/redis.md states them.
namespace coterie::limits {

// Connections.

// Commands on data.

// Scripts, channels and commands on a whole database.

}  // namespace coterie::limits
