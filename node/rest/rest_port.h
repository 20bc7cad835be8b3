#pragma once

#include "node/accounts/accounts.h"
#include "node/common/port.h"
#include "node/config/config.h"
#include "node/config/host_rules.h"

namespace coterie::rest {

/// Returns the port of http.listen. `is_certified` knows the names of its public certificate.
[[nodiscard]] Port make_port(const Config& config, accounts::Accounts& accounts,
                             IsOwnHost is_certified);

}  // namespace coterie::rest
