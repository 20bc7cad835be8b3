#pragma once

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"
#include "node/ports/admin/inner_port.h"

namespace coterie::admin {

/// Returns a handler that answers `data_path` for the console's page Records, and passes other
/// requests to `others`. It acts with the rights of the request's user, and records each write in
/// the audit log. Only guarded() may call it.
[[nodiscard]] HttpServer::Handler with_data(HttpServer::Handler others, Source source,
                                            InnerPort port);

}  // namespace coterie::admin
