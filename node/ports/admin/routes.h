#pragma once

#include <optional>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"

namespace coterie::admin {

/// Returns the function that answers the admin door's requests with data from `source`.
/// docs/reference/admin-api.md lists the requests.
[[nodiscard]] HttpServer::Handler routes(Source source);

/// Returns an HTTP response with the error as JSON, and a status that matches the error code.
[[nodiscard]] HttpAnswer refusal(const Error& error);
/// Returns an error if the Content-Type of a POST is not JSON. This prevents cross-site request
/// forgery: a browser does not let another site's page send JSON to this node without the node's
/// permission (CORS preflight).
[[nodiscard]] std::optional<Error> bad_post(const HttpRequest& request);

}  // namespace coterie::admin
