#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/instant.h"
#include "tools/cli/access.h"

namespace coterie::admin_tool {

/// An HTTP response from an admin door.
struct Fetched {
  int status = 0;  // the HTTP status
  std::string body;
  /// This machine's wall-clock time, halfway between the request and its answer.
  WallTime at;
  std::map<std::string, std::string> headers{};  ///< the names are in lower case
};

struct HttpRequest {
  std::string method = "GET";
  std::string path{};  ///< may include a query string
  std::map<std::string, std::string> headers{};
  std::string body{};
};

/// Sends any request to the admin port or the HTTP port of a node, on a new connection. The errors
/// are those of fetch().
[[nodiscard]] Result<Fetched> send_http(const tool::Access& access, const Address& address,
                                        const HttpRequest& request, Duration timeout);

/// Returns `access` with the ids and admin addresses of the nodes in a /v1/status or /v1/members
/// document, which the node at `asked` has sent. Use the result for requests to these addresses:
/// behind a tunnel, for example, they may lead to other programs.
[[nodiscard]] tool::Access with_advertised_nodes(tool::Access access, const std::string& asked,
                                                 const std::string& document);

/// Sends GET `path` to an admin door, with a timeout of a few seconds. The path may include a query
/// string. Errors: `unavailable` if the request could not be sent (the message says why);
/// `unknown_outcome` if there was no response.
[[nodiscard]] Result<Fetched> fetch(const tool::Access& access, const Address& door,
                                    const std::string& path);

/// Sends GET `path` to many doors, several at a time. Returns the answers in the order of the
/// doors. The timeout is short, so that one hung node does not hold up the other results for long.
[[nodiscard]] std::vector<Result<Fetched>> fetch_all(const tool::Access& access,
                                                     const std::vector<Address>& doors,
                                                     const std::string& path,
                                                     Duration timeout = std::chrono::seconds(2));

/// POSTs a JSON document to the given admin doors, several in parallel. Returns the responses in
/// the same order as the doors.
[[nodiscard]] std::vector<Result<Fetched>> post_all(const tool::Access& access,
                                                    const std::vector<Address>& doors,
                                                    const std::string& path,
                                                    const std::string& document);

/// POSTs an order to a node as JSON. Uses a longer timeout than fetch(), because orders can take a
/// while to carry out.
[[nodiscard]] Result<Fetched> post_patiently(const tool::Access& access, const Address& door,
                                             const std::string& path, const std::string& document);

}  // namespace coterie::admin_tool
