#pragma once

#include <functional>

#include "node/ports/admin/http/http_server.h"

namespace coterie::admin {

/// Returns a function that answers one HTTP request on a connected socket as the admin door does,
/// and then closes the socket. The function needs no port and no thread, so a fuzzer can call it.
[[nodiscard]] std::function<void(int socket)> http_socket_server(const HttpServer::Handler& handler,
                                                                 const HostRules& rules);

}  // namespace coterie::admin
