#pragma once

#include <string>

#include "node/accounts/accounts.h"
#include "node/ports/admin/http/http_server.h"

namespace coterie::admin {

/// Returns a handler that checks the user of each request before it calls `routes`, and records
/// each POST in the audit log. A path that access.cc does not list needs the role `admin`. The
/// handler answers /v1/whoami and /v1/users itself. See base/local_user.h for `local_password`.
/// Unless `proof_directory` is empty, a LocalProof in it counts like that password.
[[nodiscard]] HttpServer::Handler guarded(HttpServer::Handler routes, accounts::Accounts& accounts,
                                          const std::string& local_password,
                                          const std::string& proof_directory = "");

}  // namespace coterie::admin
