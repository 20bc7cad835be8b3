#pragma once

#include <string>

#include "base/error.h"
#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"

namespace coterie::admin {

/// Handles requests for /v1/keys at the admin door. A GET lists the keys that seal gossip packets.
/// The body of a POST is {"action": "add"}, or {"action": "use" | "retire", "id": ID}. Errors:
/// invalid_argument, refused, unavailable.
[[nodiscard]] Result<std::string> answer_keys(const HttpRequest& request, const Source& source);

}  // namespace coterie::admin
