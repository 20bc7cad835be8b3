#pragma once

#include <span>

#include "node/accounts/accounts.h"
#include "node/common/port.h"
#include "node/config/config.h"
#include "node/registers/functions.h"

namespace coterie::redis {

/// Returns the functions that execute Redis commands on registers. Every node needs them, also one
/// without a Redis port, because it may own the keys.
[[nodiscard]] std::span<const registers::Function> register_functions();

/// Returns the Port through which the node serves the Redis protocol. redis.listen must be set in
/// `config`.
[[nodiscard]] Port make_port(const Config& config, accounts::Accounts& accounts);

}  // namespace coterie::redis
