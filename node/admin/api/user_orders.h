#pragma once

#include "node/accounts/user_table.h"
#include "node/admin/api/orders.h"

namespace coterie::admin {

/// Converts an order sent to /v1/users into an edit of the user table. Errors: invalid_argument.
[[nodiscard]] Result<accounts::Edit> user_edit(const Order& order);

}  // namespace coterie::admin
