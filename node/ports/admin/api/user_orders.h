#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "node/accounts/user_table.h"
#include "node/ports/admin/api/orders.h"

namespace coterie::admin {

/// Converts an order sent to /v1/users into an edit of the user table. Errors: invalid_argument.
[[nodiscard]] Result<accounts::Edit> user_edit(const Order& order);

/// What an order `import` does.
struct ImportReport {
  struct Key {
    std::string id;
    std::string user;
    std::string_view outcome;  ///< added, user_exists, id_taken, too_many or console
  };
  std::vector<std::string> new_users;
  std::vector<Key> keys;  ///< all but those that their users have already
};
/// Returns what the order would do to `table`.
[[nodiscard]] ImportReport report_import(const Order& order, accounts::UserTable table);

}  // namespace coterie::admin
