#pragma once

#include <string>
#include <vector>

#include "node/accounts/user_table.h"
#include "node/admin/api/orders.h"

namespace coterie::admin {

/// Converts an order sent to /v1/users into an edit of the user table. Errors: invalid_argument.
[[nodiscard]] Result<accounts::Edit> user_edit(const Order& order);
/// Returns the ids of the access keys that an order `import` would leave out of the users that it
/// adds, because `table` has keys with these ids.
[[nodiscard]] std::vector<std::string> keys_left_out(const Order& order,
                                                     const accounts::UserTable& table);

}  // namespace coterie::admin
