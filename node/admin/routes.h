#pragma once

#include <optional>

#include "node/admin/http_door.h"
#include "node/admin/source.h"

namespace coterie::admin {

/// Returns the function that answers the admin door's requests with data from `source`.
/// docs/operations.md lists the requests.
[[nodiscard]] HttpDoor::Handler routes(Source source);

/// Returns the error as a document, with the HTTP status that fits its code.
[[nodiscard]] HttpAnswer refusal(const Error& error);
/// Returns an error if the body of a POST is not declared as JSON. This protects operators: a
/// browser does not let a page of another site send JSON to this node without asking the node
/// first.
[[nodiscard]] std::optional<Error> bad_post(const HttpRequest& request);

}  // namespace coterie::admin
