#pragma once

#include "node/accounts/accounts.h"
#include "node/common/port.h"
#include "node/config/config.h"

namespace coterie::redis {

/// Returns the Port through which the node serves the Redis protocol. redis.listen must be set in
/// `config`.
[[nodiscard]] Port make_port(const Config& config, accounts::Accounts& accounts);

}  // namespace coterie::redis
