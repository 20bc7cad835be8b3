#pragma once

#include "node/accounts/user_table.h"
#include "node/admin/orders.h"

namespace coterie::admin {

/// Turns an order for /v1/users into a change of the users. Errors: invalid_argument.
[[nodiscard]] Result<accounts::Edit> user_edit(const Order& order);

}  // namespace coterie::admin
