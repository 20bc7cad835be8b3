#pragma once

#include "node/accounts/accounts.h"
#include "node/config.h"
#include "node/port.h"

namespace coterie::redis {

/// Describes the Redis protocol to the node. The configuration must have redis.listen.
[[nodiscard]] Port make_port(const Config& config, accounts::Accounts& accounts);

}  // namespace coterie::redis
