#pragma once

#include <functional>
#include <span>
#include <vector>

#include "node/accounts/accounts.h"
#include "node/common/port.h"
#include "node/config/config.h"
#include "node/ports/redis/keyless/order_flush.h"
#include "node/registers/functions.h"
#include "redis_formats/databases.h"

namespace coterie::redis {

/// Returns the functions that execute Redis commands on registers. Every node needs them, also one
/// without a Redis port, because it may own the keys.
[[nodiscard]] std::span<const registers::Function> register_functions();

/// Returns the Port through which the node serves the Redis protocol. redis.listen must be set in
/// `config`. A shard's thread calls `propose` to have Redis settings stored in the epoch.
[[nodiscard]] Port make_port(const Config& config, accounts::Accounts& accounts,
                             std::function<void(std::vector<Choice>)> propose,
                             OrderFlush order_flush);

}  // namespace coterie::redis
