#pragma once

#include <string>

#include "node/accounts/accounts.h"
#include "node/ports/admin/http/http_server.h"

/// The handlers for /v1/users (docs/guides/accounts.md). The caller must already have checked that
/// the request comes from an administrator.
namespace coterie::admin {

[[nodiscard]] Result<std::string> users_document(accounts::Accounts& accounts);
[[nodiscard]] Result<std::string> act_on_users(accounts::Accounts& accounts,
                                               const HttpRequest& request);
/// Applies the edit, and waits until this node knows the result.
[[nodiscard]] Result<void> change_users(const accounts::Accounts& accounts, accounts::Edit edit);

/// Returns the name of `mode` as it is written in the accounts.mode setting.
[[nodiscard]] const char* mode_name(AccountsMode mode);

}  // namespace coterie::admin
