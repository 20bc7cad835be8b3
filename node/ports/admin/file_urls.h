#pragma once

#include <string>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"

/// The handlers below /v1/files, for the console's file browser. They only sign URLs. The S3
/// port moves the bytes, and checks the user's rights when a URL is used.
namespace coterie::admin {

/// Returns the origin at which the sender of the request reaches the S3 port, as in
/// "https://db1.example.org:9000". It is empty if this node knows no such port.
[[nodiscard]] std::string files_origin(const Config& config, const HttpRequest& request);

/// Says where the S3 port is, and to which prefixes the user's grants are limited.
[[nodiscard]] Result<std::string> files_document(const Config& config, const HttpRequest& request);
/// Signs one request of the console, for a few minutes.
[[nodiscard]] Result<std::string> sign_for_console(const NodeStatus& status,
                                                   const HttpRequest& request, WallTime now);
/// Signs a link that downloads one file, for the time that the order asks.
[[nodiscard]] Result<std::string> link_to_file(const NodeStatus& status, const HttpRequest& request,
                                               WallTime now);

}  // namespace coterie::admin
