#pragma once

#include "node/accounts/accounts.h"
#include "node/common/port.h"
#include "node/config/config.h"
#include "node/config/host_rules.h"

namespace coterie::rest {

/// Returns the port of http.listen. `is_certified` knows the names of its public certificate.
[[nodiscard]] Port make_port(const Config& config, accounts::Accounts& accounts,
                             IsOwnHost is_certified);

/// Returns a port without an address, to which the admin port hands the requests of the console.
[[nodiscard]] Port make_console_port(accounts::Accounts& accounts);

}  // namespace coterie::rest
