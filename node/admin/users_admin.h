#pragma once

#include <string>

#include "node/accounts/accounts.h"
#include "node/admin/http_door.h"

/// The path /v1/users (docs/accounts.md). The caller has checked that an administrator asks.
namespace coterie::admin {

[[nodiscard]] Result<std::string> users_document(accounts::Accounts& accounts);
[[nodiscard]] Result<std::string> act_on_users(accounts::Accounts& accounts,
                                               const HttpRequest& request);

/// Returns the mode as the setting accounts.mode spells it.
[[nodiscard]] const char* mode_name(AccountsMode mode);

}  // namespace coterie::admin
